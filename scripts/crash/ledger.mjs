// What the run knows for itself, and the judgement over it. No I/O: everything comes in as facts.
// Times are milliseconds of this process's monotonic clock; sequences are those of CHAT.

const keyOf = (member, channel) => `${member} ${channel}`;

export class Ledger {
  /**
   * `member channel` → intervals in order of their generation. A join that is asked for opens one
   * that is not `answered`: nobody knows yet whether the daemon took it, so nothing is owed by it,
   * and what surfaces by it is right. Of one whose leave was asked for the same holds, until its
   * `leaveCursor` is known.
   */
  intervals = new Map();
  narrowings = [];
  /** Every surfacing: of a client's item, or of a copy that a foreign agent pulled. */
  receipts = [];
  /** Marker → sequence that the broker acknowledged, `undefined` where nobody could say. */
  posts = new Map();
  kills = [];

  /** Before a join goes out. Whether this one is the first that may open a membership. */
  joinAsked(member, channel) {
    const list = this.#list(member, channel);
    const last = list.at(-1);
    if (last?.answered === false || (isOpen(last) && !last.leaveAsked)) return false;
    // The daemon lets nobody join further back than where the channel ended when he asked.
    const joinCursor = Math.max(0, ...[...this.posts.values()].filter((seq) => seq !== undefined));
    list.push({ generation: undefined, joinCursor, answered: false });
    return true;
  }

  /** The daemon did not take the first join that was asked for. */
  joinRefused(member, channel) {
    const list = this.#list(member, channel);
    if (list.at(-1)?.answered === false) list.pop();
  }

  joined(member, channel, { generation, joinCursor }, at) {
    const list = this.#list(member, channel);
    const known = list.findLast((i) => i.answered);
    if (known !== undefined && generation < known.generation) return;
    if (list.at(-1)?.answered === false) list.pop();
    if (generation === known?.generation) {
      known.leaveAsked = false;
      return;
    }
    // The leave that nobody answered for was carried out: there is a newer membership.
    if (isOpen(known)) Object.assign(known, { leaveCursor: joinCursor, leftAt: at });
    list.push({ generation, joinCursor, answered: true });
  }

  /** Before a leave goes out. */
  leaveAsked(member, channel) {
    const open = this.openInterval(member, channel);
    if (open !== undefined) open.leaveAsked = true;
  }

  left(member, channel, leaveCursor, at) {
    const open = this.openInterval(member, channel);
    if (open === undefined) return;
    // 0: the membership was gone before it was left, with its member. It had no end of its own.
    const end = leaveCursor === 0 ? Number.MAX_SAFE_INTEGER : leaveCursor;
    Object.assign(open, { leaveCursor: end, leftAt: at });
  }

  /** The membership that was answered for and not left, whether or not a leave is under way. */
  openInterval(member, channel) {
    const last = this.#list(member, channel).findLast((i) => i.answered);
    return isOpen(last) ? last : undefined;
  }

  /** What nobody answered for until the end. */
  get unanswered() {
    const all = [...this.intervals.values()].flat();
    return {
      joins: all.filter((i) => !i.answered).length,
      leaves: all.filter((i) => isOpen(i) && i.leaveAsked).length,
    };
  }

  received(r) {
    const receipt = { confirmedAt: undefined, confirmed: undefined, ...r };
    this.receipts.push(receipt);
    if (!r.mention) this.#learnGeneration(r);
    return receipt;
  }

  /** One join opens one generation: the first newer one that surfaces by it tells which. */
  #learnGeneration({ member, channel, generation }) {
    const list = this.#list(member, channel);
    const last = list.at(-1);
    if (generation === undefined || last?.answered !== false) return;
    if (generation > (list.at(-2)?.generation ?? 0)) last.generation ??= generation;
  }

  #list(member, channel) {
    const key = keyOf(member, channel);
    const list = this.intervals.get(key) ?? [];
    this.intervals.set(key, list);
    return list;
  }
}

const isOpen = (i) => i !== undefined && i.leaveCursor === undefined;
const within = (i, seq) => seq > i.joinCursor && (isOpen(i) || seq <= i.leaveCursor);

/** Why a surfacing of the backstop must not have been; `undefined`: it was right. */
function leakOf(ledger, r) {
  if (r.seq === undefined || r.mention) return undefined;
  const all = ledger.intervals.get(keyOf(r.member, r.channel)) ?? [];
  const fitting = all.filter(
    (i) => within(i, r.seq) && (r.generation === undefined || r.generation === i.generation),
  );
  if (fitting.length === 0) return 'outside every interval';
  if (fitting.every((i) => i.leftAt !== undefined && r.at > i.leftAt)) return 'after the leave';
  const narrowed = ledger.narrowings.some(
    (n) =>
      n.member === r.member &&
      n.channels.includes(r.channel) &&
      r.at > n.settledAt &&
      r.at < (n.widenedAt ?? Number.POSITIVE_INFINITY),
  );
  return narrowed ? 'after the narrowing' : undefined;
}

/** What one member has surfaced and confirmed, by marker. */
function surfacedBy(ledger, member) {
  const by = new Map();
  for (const r of ledger.receipts) {
    if (r.member !== member || r.confirmedAt === undefined) continue;
    const known = by.get(r.marker) ?? { seqs: new Set(), live: 0, all: [] };
    by.set(r.marker, known);
    if (r.seq === undefined) known.live++;
    else known.seqs.add(r.seq);
    known.all.push(r);
  }
  return by;
}

/** Posts of one marker: one, or the copies of an id-less post that was made several times. */
function byMarker(chat) {
  const groups = new Map();
  for (const p of chat) groups.set(p.marker, [...(groups.get(p.marker) ?? []), p]);
  return groups;
}

/**
 * @param chat every stored post {seq, from, channel, marker, mentions, id}
 * @param members [{member, principal, name, mentionsJudged}]
 * @param isLive (channel) → whether only mentions are owed there
 */
export function judge(ledger, chat, members, isLive) {
  const lost = [];
  const duplicates = [];
  let owed = 0;
  const groups = byMarker(chat);
  for (const m of members) {
    const surfaced = surfacedBy(ledger, m.member);
    for (const [marker, posts] of groups) {
      const due = posts.filter((p) => isOwed(ledger, m, p, isLive));
      owed += due.length;
      const s = surfaced.get(marker);
      const one = posts.length > 1 && posts[0].id !== '';
      const have = s === undefined ? 0 : one ? posts.length : s.seqs.size + s.live;
      if (have < due.length)
        lost.push({
          member: m.member,
          channel: due[0].channel,
          marker,
          seqs: due.map((p) => p.seq),
          have,
        });
      if (s !== undefined && posts.length === 1) duplicates.push(...repeated(m, s.all));
    }
  }
  const leaked = ledger.receipts.flatMap((r) => {
    const why = leakOf(ledger, r);
    return why === undefined ? [] : [{ why, ...r }];
  });
  const stored = new Map(chat.map((p) => [p.seq, p.marker]));
  const brokerLost = [...ledger.posts].filter(
    ([marker, seq]) => seq !== undefined && stored.get(seq) !== marker,
  );
  return { owed, lost, leaked, duplicates, brokerLost };
}

function isOwed(ledger, m, p, isLive) {
  if (p.from === m.principal) return false;
  if (isLive(p.channel)) return m.mentionsJudged && p.mentions.includes(m.name);
  const open = ledger.openInterval(m.member, p.channel);
  return open !== undefined && !open.leaveAsked && p.seq > open.joinCursor;
}

/**
 * Surfaced again although the broker had answered the confirmation of an earlier copy. A post that
 * was first seen live has no copy to confirm: a client that starts anew sees it once more.
 */
function repeated(m, receipts) {
  const sorted = receipts.toSorted((a, b) => a.at - b.at);
  return sorted.flatMap((r, n) => {
    const before = sorted
      .slice(0, n)
      .findLast((b) => b.confirmed === true && b.seq !== undefined && b.confirmedAt < r.at);
    return before === undefined
      ? []
      : [
          {
            member: m.member,
            marker: r.marker,
            seq: r.seq,
            at: r.at,
            firstAt: before.at,
            confirmedAt: before.confirmedAt,
          },
        ];
  });
}

/** A confirmation may be on its way when the fault strikes. */
const LATE_MS = 200;

/**
 * The most duplicates of one member that one fault must have made. What it confirmed while nobody
 * listened comes again, and what had not left the store yet when the next fault struck. So where
 * two faults come into question, the later one is charged with what is beyond `windowMax`, the
 * copies that a member may have in hand. `hits`: how often the fault struck.
 */
export function duplicatesPerKill(duplicates, kills, windowMax) {
  const counts = new Map();
  const hitsOf = (n) => kills[n]?.hits ?? 1;
  for (const d of duplicates.toSorted((a, b) => a.confirmedAt - b.confirmedAt)) {
    const n = kills.findLastIndex((k) => k.at - LATE_MS < d.confirmedAt);
    const isFull = (counts.get(`${n} ${d.member}`) ?? 0) >= windowMax * hitsOf(n);
    const isNextPossible = kills[n + 1] !== undefined && kills[n + 1].at < d.at;
    const key = `${isFull && isNextPossible ? n + 1 : n} ${d.member}`;
    counts.set(key, (counts.get(key) ?? 0) + 1);
  }
  const each = [...counts].map(([key, count]) => count / hitsOf(Number.parseInt(key, 10)));
  return Math.ceil(Math.max(0, ...each));
}
