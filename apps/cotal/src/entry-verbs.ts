import type { DeadLetterFacts, DeliveryCalls } from '@plane3/endpoint';
import { isPlane3Error, Plane3Error, parseEntryId, parseJson } from '@plane3/protocol';
import { ask, asking, askPages, DAEMON } from './ask.ts';
import { localAgent, type MeshContext } from './context.ts';
import { requireChannel } from './member-verbs.ts';
import { ago, isoOf, NOTHING_DONE, printable } from './output.ts';
import { table } from './table.ts';
import { syncStore } from './unsynced.ts';

/** Dead letters and single entries, for people who want to know and to do something about them. */

/** Ids in one request; the daemon takes them one after the other. */
const IDS_PER_CALL = 100;
/** Beyond what a drain may wait, its answer has this long. */
const DRAIN_SLACK_MS = 3_000;
/** Exit code: only a part of what was asked happened. */
const DONE_IN_PART = 3;

export interface LettersMeant {
  readonly member?: string | undefined;
  readonly reason?: string;
}

const filterOf = ({ member, reason }: LettersMeant) => ({
  ...(member === undefined ? {} : { member: localAgent(member) }),
  ...(reason === undefined ? {} : { reason }),
});

const shown = (l: DeadLetterFacts) => ({
  id: l.id,
  kind: l.kind,
  member: l.member ?? null,
  uid: l.uid ?? null,
  channel: l.channel ?? null,
  seq: l.seq,
  from: l.from ?? null,
  reason: l.reason,
  detail: l.detail ?? null,
  attempts: l.attempts,
  first_at: isoOf(l.firstAt),
  at: isoOf(l.at),
  bytes: l.bytes,
  entry: l.entry ?? null,
});

export async function lettersOf(
  mesh: MeshContext,
  meant: LettersMeant,
): Promise<DeadLetterFacts[]> {
  const pages = await askPages(mesh, 'dead-letters', filterOf(meant));
  return pages.flatMap((p) => p.letters);
}

/** For a name that was typed: a wrong one is not to look like an agent without letters. */
async function lettersOfKnown(mesh: MeshContext, meant: LettersMeant): Promise<DeadLetterFacts[]> {
  const letters = await lettersOf(mesh, meant);
  const { member } = filterOf(meant);
  if (letters.length > 0 || member === undefined) return letters;
  if ((await ask(mesh, 'pending', { member })).members.length > 0) return letters;
  throw new Plane3Error('agent-unknown', { detail: member });
}

export async function deadLetters(mesh: MeshContext, meant: LettersMeant): Promise<void> {
  const letters = await lettersOfKnown(mesh, meant);
  mesh.out.asOf(Date.now(), DAEMON);
  mesh.out.data(letters.map(shown), () =>
    letters.length === 0
      ? 'no dead letters'
      : table(
          ['id', 'for', 'channel', 'seq', 'reason', 'attempts', 'age'],
          letters.map((l) => [
            l.id,
            l.member ?? '(a post)',
            l.channel ?? '',
            l.seq,
            printable(l.detail === undefined ? l.reason : `${l.reason}: ${l.detail}`),
            l.attempts,
            ago(Date.now() - l.at),
          ]),
        ),
  );
}

export async function deadLetterShow(mesh: MeshContext, id: number): Promise<void> {
  const parts: Buffer[] = [];
  const letter = await asking(mesh, 'dead-letters', async (askSlice) => {
    for (let from = 0; ;) {
      const [slice] = (await askSlice({ id, from })).letters;
      const part = Buffer.from(slice?.body ?? '', 'base64');
      parts.push(part);
      from += part.length;
      if (slice === undefined || part.length === 0 || from >= slice.bytes) return slice;
    }
  });
  if (letter === undefined) throw new Plane3Error('not-found', { detail: `dead letter ${id}` });
  const body = Buffer.concat(parts);
  const json = parseJson(body);
  // Parsing rounds large numbers and drops repeated keys, which may be why it was put aside.
  const isExact = json.ok && body.equals(Buffer.from(JSON.stringify(json.value)));
  const value = {
    ...shown(letter),
    body: json.ok ? json.value : null,
    body_base64: isExact ? null : body.toString('base64'),
  };
  const facts = Object.entries(shown(letter)).filter(([, v]) => v !== null);
  mesh.out.data(value, () =>
    [
      ...facts.map(([k, v]) => `${k.padEnd(9)} ${printable(String(v))}`),
      '',
      printable(body.toString()),
    ].join('\n'),
  );
}

/** Retries or drops letters, by id or all that fit; answers the exit code. */
export async function onDeadLetters(
  mesh: MeshContext,
  act: 'retry' | 'drop',
  ids: readonly number[],
  meant: LettersMeant & { readonly all?: boolean; readonly dryRun?: boolean },
): Promise<number> {
  const isFiltered = meant.member !== undefined || meant.reason !== undefined;
  const all = meant.all === true || (ids.length === 0 && isFiltered);
  if (all === ids.length > 0)
    throw new Plane3Error('usage', {
      detail: 'name letters by id, or give --all, --for or --reason',
    });
  // Named before any is touched: one that is retried and refused again is a new letter, which fits too.
  const listed =
    all || isFiltered || meant.dryRun === true ? await lettersOfKnown(mesh, meant) : [];
  const known = new Map(listed.map((l) => [l.id, l]));
  const named = [...(all ? known.keys() : new Set(ids))];
  if (meant.dryRun === true) {
    const results = named.map((id) => {
      const letter = known.get(id);
      if (letter === undefined) return { id, result: 'not-found' };
      if (act === 'retry' && letter.kind === 'post') return { id, result: 'no-entry' };
      const { member = 'nobody', channel = '', seq } = letter;
      return { id, result: `would-${act}`, detail: `${member} ${channel} ${seq}` };
    });
    return showDone(mesh, results, `would-${act}`);
  }
  const command = `dead-letter-${act}` as const;
  const whose = meant.member === undefined ? {} : { member: localAgent(meant.member) };
  // The daemon goes by the ids alone; the member only says which shard is asked.
  const fits = (id: number): boolean => !isFiltered || known.has(id);
  const chosen = named.filter(fits);
  const results: LetterResult[] = named
    .filter((id) => !fits(id))
    .map((id) => ({ id, result: 'not-found' }));
  const wanted = act === 'retry' ? 'retried' : 'dropped';
  const showPart = (rest: string): number => {
    const code = showDone(mesh, results, wanted);
    mesh.out.warn(`stopped after ${results.length} of ${named.length} letters; ${rest}`);
    return code === 0 ? DONE_IN_PART : code;
  };
  try {
    await asking(mesh, command, (askPage) =>
      untilSignal(chosen, async (some) => {
        const page = await askPage({ ...whose, ...some });
        results.push(...page.results);
        return page.next;
      }),
    ).finally(() => syncStore(mesh));
  } catch (e) {
    const rest = `up to ${IDS_PER_CALL} more may be ${wanted}: cotal dead-letters list`;
    if (results.length > 0) showPart(rest);
    else if (isPlane3Error(e) && 'outcome' in e.context)
      mesh.out.warn(`letters may be ${wanted} all the same: cotal dead-letters list`);
    else if (isPlane3Error(e) && 'shard' in e.context)
      mesh.out.warn(`letters of other shards may be ${wanted}: cotal dead-letters list`);
    throw e;
  }
  return results.length < named.length
    ? showPart('the others were not touched')
    : showDone(mesh, results, wanted);
}

/** Request after request. A signal lets the one under way be answered; a second ends the process. */
async function untilSignal(
  ids: readonly number[],
  request: (some: { ids: number[]; after?: number }) => Promise<number | undefined>,
): Promise<void> {
  let isStopped = false;
  const stop = (): void => {
    isStopped = true;
    process.off('SIGINT', stop).off('SIGTERM', stop);
  };
  process.on('SIGINT', stop).on('SIGTERM', stop);
  try {
    for (let i = 0; i < ids.length && !isStopped; i += IDS_PER_CALL) {
      const some = { ids: ids.slice(i, i + IDS_PER_CALL) };
      let after = await request(some);
      while (after !== undefined && !isStopped) after = await request({ ...some, after });
    }
  } finally {
    stop();
  }
}

interface LetterResult {
  readonly id: number;
  readonly result: string;
  readonly detail?: string;
}

/** Each with its own result; the exit code says whether all, a part or nothing of it happened. */
function showDone(mesh: MeshContext, results: readonly LetterResult[], wanted: string): number {
  const done = results.filter((r) => r.result === wanted).length;
  const rows = results.map((r) => ({ id: r.id, result: r.result, detail: r.detail ?? null }));
  mesh.out.data(rows, () =>
    rows.length === 0
      ? `no dead letter fits: nothing ${wanted}`
      : table(
          ['id', 'result', ''],
          rows.map((r) => [r.id, r.result, printable(r.detail ?? '')]),
        ),
  );
  if (results.some((r) => r.result === 'not-found'))
    mesh.out.note('see which there are: cotal dead-letters list');
  if (done === 0) return NOTHING_DONE;
  return done === results.length ? 0 : DONE_IN_PART;
}

/** Hands one entry over now; the exit code says whether it is with its member. */
export async function release(mesh: MeshContext, entry: string): Promise<number> {
  if (parseEntryId(entry) === undefined)
    throw new Plane3Error('usage', {
      detail: `not an entry: ${entry}`,
      help: 'see which ones wait: cotal pending NAME --entries',
    });
  const r = await ask(mesh, 'release', { entry });
  const value = {
    entry,
    result: r.result,
    reason: r.reason ?? null,
    hand_over: r.handOver ?? null,
  };
  mesh.out.data(value, () =>
    printable(`${r.result}${r.reason === undefined ? '' : `: ${r.reason}`}`),
  );
  if (r.result === 'handed-over' || r.result === 'confirmed') return 0;
  return r.result === 'waits' ? DONE_IN_PART : NOTHING_DONE;
}

/** About one agent: nothing else can be missing. */
async function askOf<C extends 'explain' | 'hold' | 'resume'>(
  mesh: MeshContext,
  command: C,
  args: DeliveryCalls[C]['args'],
): Promise<DeliveryCalls[C]['data']> {
  try {
    return await ask(mesh, command, args);
  } catch (e) {
    if (!isPlane3Error(e) || e.code !== 'not-found') throw e;
    throw new Plane3Error('agent-unknown', { detail: args.member });
  }
}

export async function explain(
  mesh: MeshContext,
  name: string,
  channel: string,
  seq: number,
): Promise<void> {
  requireChannel(channel);
  const e = await askOf(mesh, 'explain', { member: localAgent(name), channel, seq });
  const value = {
    member: e.member,
    uid: e.uid,
    channel,
    seq,
    state: e.state,
    reason: e.reason ?? null,
    detail: e.detail ?? null,
    attempts: e.attempts ?? null,
    hand_over: e.handOver ?? null,
    stored_at: isoOf(e.storedAt),
    entry: e.entry ?? null,
    dead_letter: e.letter ?? null,
    as_of: isoOf(e.asOf),
  };
  mesh.out.asOf(e.asOf, DAEMON);
  mesh.out.data(value, () => {
    const about = [e.reason, e.detail].filter((x) => x !== undefined).join('; ');
    const lines = [`${e.state}${about === '' ? '' : `: ${about}`}`];
    if (e.attempts !== undefined) lines.push(`failed ${e.attempts} times by itself`);
    if (e.letter !== undefined)
      lines.push(mesh.out.runnable(`cotal dead-letters show ${e.letter}`));
    else if (e.entry !== undefined) lines.push(`entry ${e.entry}`);
    return lines.map(printable).join('\n');
  });
}

/** Pauses an agent, or a channel for it, or ends that; 1 when nothing changed. */
export async function pause(
  mesh: MeshContext,
  act: 'hold' | 'resume',
  name: string,
  channel: string | undefined,
): Promise<number> {
  if (channel !== undefined) requireChannel(channel);
  const { results } = await askOf(mesh, act, {
    member: localAgent(name),
    ...(channel === undefined ? {} : { channel }),
  });
  syncStore(mesh);
  mesh.out.data(results, () =>
    table(
      ['agent', 'lifecycle', ''],
      results.map((r) => [r.member, r.uid, r.result]),
    ),
  );
  if (results.some((r) => r.result === 'changed')) return 0;
  const other = channel === undefined ? `${name} CH` : name;
  mesh.out.note(
    act === 'hold'
      ? 'it is on hold already'
      : `no such pause; each is ended as it was begun, perhaps by: cotal resume ${other}`,
  );
  return NOTHING_DONE;
}

export async function drain(mesh: MeshContext, waitMs: number): Promise<void> {
  const asked = ask(mesh, 'drain', { waitMs }, waitMs + DRAIN_SLACK_MS);
  const { unconfirmed } = await asked.catch((e: unknown) => {
    if (isPlane3Error(e) && 'shard' in e.context)
      mesh.out.warn('the daemons of other shards may be stopping: cotal status');
    throw e;
  });
  mesh.out.data({ unconfirmed }, () =>
    unconfirmed === 0
      ? mesh.out.runnable('drained; the daemon stops. “cotal up” starts it again')
      : `the daemon stops; ${unconfirmed} unconfirmed copies are taken back and come again`,
  );
}
