import { type Seat, seatText } from '../seat.ts';
import type { Facts } from './facts.ts';
import { type Finding, fault, NEW_DAEMON, warning } from './finding.ts';
import { partFindings } from './part-findings.ts';

const holderOf = (seat: Seat | undefined): string | undefined =>
  seat !== undefined && 'process' in seat ? seat.process : undefined;

/** What is wrong with the shards behind the first, and not said of an earlier one already. */
export function shardFindings(f: Facts): Finding[] {
  const said = new Set(partFindings(f).map((x) => x.what));
  // Each shard counts its own: the same number is of other members.
  const isNew = (x: Finding): boolean => x.id === 'members-full' || !said.has(x.what);
  return f.further.flatMap(({ seat, status }, i) => {
    const shard = i + 1;
    const isWithFirst = holderOf(seat) === holderOf(f.seat);
    if (status === undefined)
      return isWithFirst && seat.kind === f.seat?.kind ? [] : [unserved(shard, seat)];
    const own = partFindings({ ...f, status }).filter(isNew);
    for (const { what } of own) said.add(what);
    return own.map((x) => ({
      ...(isWithFirst ? x : elsewhere(x)),
      what: `shard ${shard}: ${x.what}`,
    }));
  });
}

/** No repair: only a person knows on which machine its daemon belongs. */
function unserved(shard: number, seat: Seat): Finding {
  const what = `shard ${shard} is not served: ${seatText(seat)}`;
  if (seat.kind === 'not-ready')
    return warning('daemon-starts', what, null, 'it goes on by itself');
  const note = 'start its daemon where that belongs; end one that hangs first';
  return fault('shard-down', what, null, note);
}

const elsewhere = (x: Finding): Finding =>
  x.repair === NEW_DAEMON
    ? { ...x, repair: null, note: 'if it stays, start its daemon again where that runs' }
    : x;
