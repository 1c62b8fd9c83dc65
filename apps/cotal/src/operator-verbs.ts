import { type LiveSubscriptions, liveMembers } from '@plane3/deliveryd';
import type { DeliveryCalls, PendingEntry } from '@plane3/endpoint';
import { Plane3Error } from '@plane3/protocol';
import { ask, asking, askPages, DAEMON } from './ask.ts';
import { localAgent, type MeshContext, requireAuth } from './context.ts';
import { requireChannel } from './member-verbs.ts';
import { ago, printable } from './output.ts';
import { merged } from './shards.ts';
import { table } from './table.ts';

export async function pending(mesh: MeshContext, name: string | undefined): Promise<void> {
  const member = name === undefined ? undefined : localAgent(name);
  const answer = await (member === undefined
    ? askAll(mesh, 'pending', {})
    : ask(mesh, 'pending', { member }));
  const rows = answer.members.map((m) => ({
    member: m.member,
    uid: m.uid,
    pending: m.pending,
    handed_over: m.handedOver,
    deferred: m.deferred ?? {},
    withheld: m.withheld,
    attempts: m.attempts ?? null,
    oldest_age_ms: m.oldestAgeMs,
    as_of: new Date(answer.asOf).toISOString(),
  }));
  if (member !== undefined && rows.length === 0)
    throw new Plane3Error('agent-unknown', { detail: member });
  mesh.out.asOf(answer.asOf, DAEMON);
  mesh.out.data(member === undefined ? rows : rows.at(-1), () =>
    rows.length === 0
      ? 'no post waits for anybody'
      : table(
          ['member', 'pending', 'handed over', 'deferred', 'withheld', 'failed', 'oldest'],
          rows.map((r) => [
            r.member,
            r.pending,
            r.handed_over,
            byReason(r.deferred),
            byReason(r.withheld),
            r.attempts ?? 0,
            r.oldest_age_ms === null ? '' : ago(r.oldest_age_ms),
          ]),
        ),
  );
  if (rows.some((r) => 'dead-lettered' in r.withheld))
    mesh.out.note(
      'dead-lettered entries stay, and can block their member, while its dead letters are full; retry or drop some: cotal dead-letters list',
    );
}

const byReason = (counts: Readonly<Record<string, number>>): string =>
  Object.entries(counts)
    .map(([why, n]) => `${n} ${printable(why)}`)
    .join(', ');

/** Of all members, however many answers it takes; as old as the first. */
const askAll = async <C extends 'pending' | 'members'>(
  mesh: MeshContext,
  command: C,
  args: DeliveryCalls[C]['args'],
): Promise<DeliveryCalls[C]['data']> => merged(command, await askPages(mesh, command, args));

const ENTRIES_PER_CALL = 200;
/** Entries that are listed; whoever has more is looked at by its oldest. */
const ENTRIES_MAX = 10_000;

/** What waits for one agent, entry by entry: who, where, how large, how old, how often tried. */
export async function pendingEntries(mesh: MeshContext, name: string): Promise<void> {
  const member = localAgent(name);
  const found: PendingEntry[] = [];
  let asOf = 0;
  let after: number | string | undefined = 0;
  await asking(mesh, 'pending', async (askPage) => {
    while (after !== undefined && found.length < ENTRIES_MAX) {
      const page = await askPage({ member, entriesMax: ENTRIES_PER_CALL, after });
      if (after === 0 && page.members.length === 0)
        throw new Plane3Error('agent-unknown', { detail: member });
      found.push(...(page.entries ?? []));
      ({ next: after, asOf } = page);
    }
  });
  const rows = found.map((e) => ({
    entry: e.entry,
    channel: e.channel,
    seq: e.seq,
    from: e.from,
    bytes: e.bytes,
    stored_at: new Date(e.storedAt).toISOString(),
    state: e.state,
    reason: e.reason ?? null,
    attempts: e.attempts,
    hand_over: e.handOver ?? null,
  }));
  mesh.out.asOf(asOf, DAEMON);
  mesh.out.data(rows, () =>
    rows.length === 0
      ? 'nothing waits'
      : [
          table(
            ['channel', 'seq', 'from', 'bytes', 'age', 'failed', 'state', 'entry'],
            rows.map((r) => [
              r.channel,
              r.seq,
              r.from,
              r.bytes,
              ago(asOf - Date.parse(r.stored_at)),
              r.attempts,
              r.reason === null ? r.state : `${r.state}: ${printable(r.reason)}`,
              r.entry,
            ]),
          ),
          mesh.out.runnable('one of them now: cotal release ENTRY'),
        ].join('\n'),
  );
  if (after !== undefined)
    mesh.out.warn(`only the oldest ${rows.length} are listed; count all: cotal pending ${name}`);
}

export async function members(mesh: MeshContext, channel: string): Promise<void> {
  requireChannel(channel);
  requireAuth(mesh, 'members');
  // Two questions to two authorities, side by side: neither list says anything about the other.
  const [answer, live] = await Promise.all([
    askAll(mesh, 'members', { channel }),
    rosterOf(mesh).then((roster) => liveMembers({ ...mesh, channel, roster })),
  ]);
  const durable = answer.members.map((m) => ({
    member: m.member,
    uid: m.uid,
    generation: m.generation,
    state: m.state,
    join_cursor: m.joinCursor,
    leave_cursor: m.leaveCursor ?? null,
  }));
  const value = {
    channel,
    durable,
    live:
      live.kind === 'unknown'
        ? null
        : {
            principals: live.principals,
            complete: live.complete,
            as_of: new Date(live.asOf).toISOString(),
          },
    live_reason: live.kind === 'unknown' ? live.reason : null,
    as_of: new Date(answer.asOf).toISOString(),
  };
  mesh.out.asOf(answer.asOf, `${DAEMON}; who listens live: the broker`);
  mesh.out.data(value, () =>
    [
      table(
        ['durable member', 'state', 'generation', 'from'],
        durable.map((m) => [m.member, m.state, m.generation, m.join_cursor]),
      ),
      liveText(live),
    ].join('\n'),
  );
}

/** The names of a cluster's brokers are a setting of the daemon, which this shell need not have. */
async function rosterOf(mesh: MeshContext): Promise<string[] | undefined> {
  const { parts } = await ask(mesh, 'status', {});
  return parts['observer']?.facts?.['brokers']?.split(',');
}

function liveText(live: LiveSubscriptions): string {
  if (live.kind === 'unknown') return `live: unknown (${printable(live.reason)})`;
  const names = live.principals.map((p) => printable(p.principal)).join(', ');
  const more = live.complete ? '' : ', perhaps others (not every broker was seen)';
  return `live: ${names === '' ? 'nobody' : names}${more}`;
}
