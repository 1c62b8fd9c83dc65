import { ago } from '../output.ts';
import { type Seat, seatText } from '../seat.ts';
import type { Facts } from './facts.ts';
import { type Finding, fault, NEW_DAEMON, warning } from './finding.ts';
import { partFindings } from './part-findings.ts';

/** A start takes seconds. Less than the minute after which a daemon beside others gives way, and begins anew. */
const START_MS_MAX = 45_000;

/** One that hangs loses its lease; as long as it renews it a start goes on, and that may be for an hour. */
export function starting({ nowMs }: Facts, since: string): Finding {
  const forMs = nowMs - Date.parse(since);
  const what = `a daemon took the lease ${ago(forMs)} ago and is not ready`;
  return forMs < START_MS_MAX
    ? warning('daemon-starts', what, 'cotal up', 'it goes on by itself')
    : fault(
        'daemon-starts',
        what,
        null,
        'its log says what it waits for: start.slow, start.unanswered, term.cut-off',
      );
}

const holderOf = (seat: Seat | undefined): string | undefined =>
  seat !== undefined && 'process' in seat ? seat.process : undefined;

/** A start that has taken too long is another state than one that has not. */
const stateOf = (f: Facts, seat: Seat | undefined): string | undefined =>
  seat?.kind === 'not-ready' ? starting(f, seat.since).level : seat?.kind;

/** What is wrong with the shards behind the first, and not said of an earlier one already. */
export function shardFindings(f: Facts): Finding[] {
  const said = new Set(partFindings(f).map((x) => x.what));
  // Each shard counts its own: the same number is of other members.
  const isNew = (x: Finding): boolean => x.id === 'members-full' || !said.has(x.what);
  return f.further.flatMap(({ seat, status }, i) => {
    const shard = i + 1;
    const isWithFirst = holderOf(seat) === holderOf(f.seat);
    if (status === undefined)
      return isWithFirst && stateOf(f, seat) === stateOf(f, f.seat)
        ? []
        : [unserved(f, shard, seat)];
    const own = partFindings({ ...f, status }).filter(isNew);
    for (const { what } of own) said.add(what);
    return own.map((x) => ({
      ...(isWithFirst ? x : elsewhere(x)),
      what: `shard ${shard}: ${x.what}`,
    }));
  });
}

/** No repair: only a person knows on which machine its daemon belongs. */
function unserved(f: Facts, shard: number, seat: Seat): Finding {
  const what = `shard ${shard} is not served: ${seatText(seat)}`;
  if (seat.kind === 'not-ready') return { ...starting(f, seat.since), what, repair: null };
  const note =
    'start its daemon where that belongs; end one that hangs first; one that cannot take it over logs shard.not-taken';
  return fault('shard-down', what, null, note);
}

const elsewhere = (x: Finding): Finding =>
  x.repair === NEW_DAEMON
    ? { ...x, repair: null, note: 'if it stays, start its daemon again where that runs' }
    : x;
