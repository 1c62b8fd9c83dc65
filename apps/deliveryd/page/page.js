// The status page: asks `/statusz` every two seconds and shows what it says, or that it says nothing.

const EVERY_MS = 2_000;
const ANSWER_WITHIN_MS = 5_000;
/** Half an hour of points. */
const POINTS_MAX = 900;
const CHART_HEIGHT = 200;
const CHART_SECONDS_MIN = 60;

const el = (id) => document.getElementById(id);
const number = new Intl.NumberFormat();

function ago(ms) {
  if (ms === null || ms === undefined) return 'unknown';
  const s = Math.round(ms / 1_000);
  if (s < 120) return `${s} s`;
  if (s < 7_200) return `${Math.round(s / 60)} min`;
  return s < 172_800 ? `${Math.round(s / 3_600)} h` : `${Math.round(s / 86_400)} d`;
}

// --- the token: in the address behind `#`, which no server ever sees, then for this tab only

let token = decodeURIComponent(location.hash.slice(1)) || sessionStorage.getItem('token') || '';
if (location.hash) history.replaceState(null, '', location.pathname);
// The address of the next daemon differs in nothing else, so the browser loads nothing by itself.
addEventListener('hashchange', () => location.reload());

/** Nothing is asked meanwhile, so no state is known. */
function askForToken() {
  el('state').textContent = 'unknown';
  el('state').dataset.state = 'unknown';
  el('as-of').textContent = '';
  document.title = 'unknown · delivery';
  el('ask').hidden = false;
  el('facts').hidden = true;
  el('token').focus();
}

el('ask').addEventListener('submit', (e) => {
  e.preventDefault();
  token = el('token').value.trim();
  el('ask').hidden = true;
  void look();
});

// --- charts

const colour = (name) => getComputedStyle(document.documentElement).getPropertyValue(name).trim();

class Chart {
  constructor(id, names) {
    this.box = el(id);
    this.names = names;
    this.data = [[], ...names.map(() => [])];
    addEventListener('resize', () => this.plot?.setSize(this.size()));
    matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => this.redraw());
  }

  size() {
    return { width: Math.max(200, this.box.clientWidth), height: CHART_HEIGHT };
  }

  redraw() {
    this.plot?.destroy();
    this.plot = undefined;
    this.draw();
  }

  draw() {
    if (this.plot !== undefined) {
      this.plot.setData(this.data);
      return;
    }
    const strokes = [colour('--first'), colour('--second')];
    const axis = { stroke: colour('--quiet'), grid: { stroke: colour('--line'), width: 1 } };
    this.plot = new window.uPlot(
      {
        ...this.size(),
        series: [{}, ...this.names.map((label, i) => ({ label, stroke: strokes[i], width: 2 }))],
        axes: [axis, { ...axis, size: 60 }],
        scales: {
          x: { range: (_, min, max) => [Math.min(min, max - CHART_SECONDS_MIN), max] },
          y: { range: (_, __, max) => [0, Math.max(1, max * 1.1)] },
        },
      },
      this.data,
      this.box,
    );
  }

  add(atMs, values) {
    this.data[0].push(atMs / 1_000);
    for (const [i, v] of values.entries()) this.data[i + 1].push(v);
    if (this.data[0].length > POINTS_MAX) for (const column of this.data) column.shift();
    const told = this.names.map(
      (n, i) => `${n}: ${values[i] === null ? 'unknown' : Math.round(values[i])}`,
    );
    this.box.setAttribute('aria-label', `Latest: ${told.join(', ')}`);
    this.draw();
  }
}

const rates = new Chart('rate-chart', ['posts', 'copies']);
const waiting = new Chart('store-chart', ['entries']);
let before;

function chart(now) {
  const atMs = Date.parse(now.as_of);
  const { posts, copies } = now.parts.fan_out?.counters ?? {};
  const seconds = before === undefined ? 0 : (atMs - before.atMs) / 1_000;
  // A daemon that started anew counts from zero.
  const same = before?.incarnation === now.incarnation && posts !== undefined && seconds > 0;
  if (same) rates.add(atMs, [(posts - before.posts) / seconds, (copies - before.copies) / seconds]);
  before = { atMs, posts, copies, incarnation: now.incarnation };
  waiting.add(atMs, [now.store?.entries ?? null]);
}

// --- facts

const cell = (text, type = 'td') => {
  const c = document.createElement(type);
  c.textContent = text;
  return c;
};

function rows(id, lines) {
  const trs = lines.map((cells) => {
    const tr = document.createElement('tr');
    for (const [i, text] of cells.entries()) {
      const c = cell(text, i === 0 ? 'th' : 'td');
      if (i === 0) c.scope = 'row';
      if (typeof text === 'number') {
        c.className = 'number';
        c.textContent = number.format(text);
      }
      tr.append(c);
    }
    return tr;
  });
  el(id)
    .querySelector('tbody')
    .replaceChildren(...trs);
}

/** Until the first of them ends; undefined: nobody says. */
function credentialsLeftMs(part) {
  const left = Object.entries(part?.counters ?? {}).flatMap(([name, seconds]) =>
    name.endsWith('.left_seconds') ? [seconds * 1_000] : [],
  );
  return left.length === 0 ? undefined : Math.max(0, Math.min(...left));
}

/** What the reasons mean to a person. */
const REASONS = {
  'no-right': 'its member may not read the channel any more',
  'over-ceiling': 'its member’s credential was issued for less',
  'on-hold': 'an operator holds it back',
  'no-membership': 'no membership is known for it',
  'outside-interval': 'posted outside the membership',
  'dead-lettered': 'it stays while its member’s dead letters are full',
};

function withheld({ withheld: seen }) {
  const reasons = Object.entries(seen?.reasons ?? {}).map(([reason, n]) => [
    REASONS[reason] === undefined ? reason : `${reason}: ${REASONS[reason]}`,
    n,
  ]);
  rows('withheld', reasons.length > 0 ? reasons : [[seen === null ? 'unknown' : 'none', '']]);
  el('withheld-of').textContent =
    seen === null
      ? ''
      : `Of ${number.format(seen.looked_at)} entries: the oldest of the members that have most.`;
}

function numbers(now) {
  const { store, parts, lease } = now;
  const said = (n) => (n === undefined || n === null ? 'unknown' : number.format(n));
  const timers = parts.schedule_writer?.counters ?? {};
  const facts = [
    ['Entries waiting', said(store?.entries)],
    ['Members with entries', said(store?.members)],
    ['Oldest entry', store && store.entries === 0 ? 'none' : ago(store?.oldest_age_ms)],
    ['Members attached', said(parts.reader?.counters?.attached)],
    ['Dead letters', said(store?.dead_letters)],
    ['Timers armed', said(timers.armed_now)],
    ['Timers overdue', said(timers.overdue_now)],
    [
      'Oldest dead letter',
      store?.dead_letters === 0 ? 'none' : ago(store?.dead_letter_oldest_age_ms),
    ],
    ['Lease trusted for', lease === null ? 'not held' : ago(lease.trusted_for_ms)],
    ['Credentials end in', ago(credentialsLeftMs(parts.credentials))],
  ];
  el('numbers').replaceChildren(
    ...facts.map(([name, value]) => {
      const pair = document.createElement('div');
      pair.append(cell(name, 'dt'), cell(value, 'dd'));
      return pair;
    }),
  );
}

function counts(parts) {
  const open = new Set([...el('counts').querySelectorAll('details[open]')].map((d) => d.id));
  const groups = Object.entries(parts).map(([name, part]) => {
    const group = document.createElement('details');
    group.id = `counts-${name}`;
    group.open = open.has(group.id);
    const list = document.createElement('dl');
    const all = [...Object.entries(part.counters ?? {}), ...Object.entries(part.facts ?? {})];
    for (const [what, value] of all) {
      if (value === 0) continue;
      const pair = document.createElement('div');
      pair.append(
        cell(what, 'dt'),
        cell(typeof value === 'number' ? number.format(value) : value, 'dd'),
      );
      list.append(pair);
    }
    group.append(cell(name, 'summary'), list);
    return group;
  });
  el('counts').replaceChildren(...groups);
}

function show(now) {
  const asOfMs = Date.parse(now.as_of);
  el('space').textContent = now.space;
  document.title = `${now.state} · ${now.space}`;
  el('state').textContent = now.state;
  el('state').dataset.state = now.not_ready.length === 0 ? 'serving' : now.state;
  el('reason').textContent = now.not_ready.join('; ');
  el('as-of').textContent = `as of ${new Date(asOfMs).toLocaleTimeString()}`;
  el('facts').hidden = false;
  el('facts').className = '';
  numbers(now);
  const lines = Object.entries(now.parts).map(([name, p]) => [
    name,
    p.state,
    ago(asOfMs - p.since),
    p.reason ?? '',
  ]);
  rows('parts', lines);
  const most = (now.store?.most ?? []).map((m) => [m.member, m.entries]);
  rows('members', most.length > 0 ? most : [[now.store === null ? 'unknown' : 'none', '']]);
  withheld(now);
  counts(now.parts);
  chart(now);
}

let answeredMs;

/** What was known stays, marked as old. */
function silent(why) {
  const sinceMs = answeredMs === undefined ? undefined : Date.now() - answeredMs;
  el('state').textContent = 'no answer';
  el('state').dataset.state = 'down';
  document.title = 'no answer · delivery';
  el('reason').textContent =
    `The daemon does not answer (${why}). What is wrong and what repairs it: “cotal doctor”. This page goes on asking.`;
  if (sinceMs !== undefined) el('as-of').textContent = `last answer ${ago(sinceMs)} ago`;
  el('facts').className = 'old';
}

async function look() {
  clearTimeout(look.timer);
  if (token === '') {
    askForToken();
    return;
  }
  try {
    const answer = await fetch('statusz', {
      headers: { Authorization: `Bearer ${token}` },
      signal: AbortSignal.timeout(ANSWER_WITHIN_MS),
    });
    if (answer.status === 401) {
      sessionStorage.removeItem('token');
      el('reason').textContent = 'This token is not the daemon’s: each start makes a new one.';
      askForToken();
      return;
    }
    if (!answer.ok) throw new Error(`status ${answer.status}`);
    const now = await answer.json();
    sessionStorage.setItem('token', token);
    answeredMs = Date.now();
    show(now);
  } catch (e) {
    silent(e instanceof Error ? e.message : String(e));
  }
  look.timer = setTimeout(look, EVERY_MS);
}

void look();
