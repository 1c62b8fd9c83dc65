import type { Answer, CaughtUp, FanOut, GapLedger, Loss } from '@plane3/fan-out';
import { done, type LifecycleKey, type Outcome, unknown } from '@plane3/protocol';
import type { EntryFacts, Reader } from '@plane3/reader';

interface Lost {
  readonly from: number;
  readonly to: number;
}

interface Range extends Lost {
  readonly row: {
    readonly member: LifecycleKey;
    readonly channel: string;
    readonly generation: number;
    readonly incarnation: string;
    /** From a claim beyond the catch-up window to the frontier. */
    readonly lost?: Lost;
  };
}

/**
 * Copies what a join is owed of before; what is gone by then is noted before the join is answered.
 * Whoever lost the fence meanwhile must not say that it is done.
 */
export async function catchUpJoin(
  p: {
    readonly fanOut: FanOut;
    readonly reader: Pick<Reader, 'disposing'>;
    readonly gaps: GapLedger;
    readonly keepReceipts: () => Promise<void>;
    readonly holdsFence: () => Promise<Outcome<void>>;
  },
  { row, from, to }: Range,
): Promise<Outcome<{ readonly lost?: Lost }>> {
  const { member, channel, generation, incarnation } = row;
  // A mention in the store stands for the copy of its post. One that a leave has condemned would go after that.
  const standsIn = (e: EntryFacts): boolean =>
    e.kind === 'mention' && e.channel === channel && e.entry.seq > from;
  if (p.reader.disposing(member).some(standsIn))
    return unknown('mentions that a leave has ended are not out of the store yet');
  const copied: Outcome<Partial<CaughtUp>> =
    to > from ? await p.fanOut.catchUp({ member, channel, generation, from, to }) : done({});
  if (copied.kind !== 'done') return copied;
  const { copied: made = 0, present = 0, lost } = copied.value;
  if (made + present > 0) await p.keepReceipts();
  const of = { member, channel, incarnation };
  const losses: Loss[] = [];
  if (row.lost !== undefined) losses.push({ ...of, ...row.lost, reason: 'joined-late' });
  if (lost !== undefined) losses.push({ ...of, ...lost, reason: 'evicted' });
  const noted = await new Promise<Answer>((told) => p.gaps.note(losses, told));
  if (noted.kind !== 'stored') return unknown('the loss was not noted');
  // Last: a successor reads notices only when it starts.
  const held = await p.holdsFence();
  if (held.kind !== 'done') return held;
  if (to > from) p.fanOut.countMissed(copied.value);
  return done(lost === undefined ? {} : { lost });
}
