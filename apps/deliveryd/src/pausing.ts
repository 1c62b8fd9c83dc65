import type { DeliveryHandlers, HandlerContext } from '@plane3/endpoint';
import { isChannel, type LifecycleKey, parseLifecycle, principalId } from '@plane3/protocol';
import type { Reader } from '@plane3/reader';
import { ANSWER_SLACK_MS, no, yes } from './handler-results.ts';
import type { HoldList } from './holds.ts';
import { LateRights } from './late-rights.ts';
import type { Logger } from './log.ts';
import type { RightsDirectory } from './rights.ts';

/** A drain waits for members at most this long, unless it is told otherwise. */
export const DRAIN_WAIT_MS = 10_000;

export interface PausingParts {
  readonly reader: Reader;
  readonly rights: RightsDirectory;
  readonly holds: HoldList;
  readonly log: Logger;
  /** Lifecycles that a name means. */
  readonly lifecyclesOf: (asked: string) => readonly LifecycleKey[];
  /** The whole process is to finish within that time, and ends after the answer is on its way. */
  readonly onDrain: (waitMs: number) => void;
}

/** Pauses of members and of the whole daemon, as an operator asks for them. */
export function pausing(p: PausingParts): DeliveryHandlers {
  const late = new LateRights(p.rights);
  const set = async (
    c: HandlerContext,
    a: { readonly member: string; readonly channel?: string },
    onHold: boolean,
  ) => {
    if (onHold && a.channel !== undefined && !isChannel(a.channel))
      return no('bad-request', 'not a concrete channel: it would hold nothing');
    const members = () => p.lifecyclesOf(a.member).filter((m) => p.rights.isLive(m));
    const principal = a.member.split('.', 2).join('.'); // it may be named with its uid or without
    const nobody = no('not-found', `no lifecycle of ${a.member}`);
    const unknown = await late.unlessKnown(c, principal, () => members().length > 0, nobody);
    if (unknown !== undefined) return unknown;
    const results: { member: string; uid: string; result: 'changed' | 'unchanged' }[] = [];
    for (const member of members()) {
      const o = await p.holds.set(member, a.channel, onHold, (m) => p.rights.mayBeLive(m));
      if (o.kind === 'unknown') return no('unavailable', o.cause, 'unknown');
      if (o.kind === 'refused')
        return no(
          o.reason === 'store-full' ? 'resource-exhausted' : 'failed-precondition',
          `${o.reason}: ${o.detail}`,
        );
      // Answered once nothing that is paused lies within the member's reach. An earlier try may have
      // noted it, and its answer was lost.
      await p.reader.holdsChanged(member);
      const lifecycle = parseLifecycle(member);
      if (lifecycle === undefined) continue;
      const { uid } = lifecycle;
      const result = o.value ? 'changed' : 'unchanged';
      results.push({ member: principalId(lifecycle), uid, result });
      const event = { event: onHold ? 'member.held' : 'member.resumed', component: 'reader' };
      if (o.value)
        p.log.info({ ...event, member, channel: a.channel, by: principalId(c.caller) }, 'asked');
    }
    return yes({ results });
  };
  return {
    hold: (c, a) => set(c, a, true),
    resume: (c, a) => set(c, a, false),
    drain: async (c, a) => {
      const askedMs = Math.min(a.waitMs ?? DRAIN_WAIT_MS, c.deadlineMs - 2 * ANSWER_SLACK_MS);
      const waitMs = Math.max(0, askedMs);
      p.log.info(
        { event: 'daemon.drain', component: 'daemon', by: principalId(c.caller) },
        'asked',
      );
      p.onDrain(waitMs);
      const drained = await p.reader.drain(waitMs);
      if (drained.kind !== 'done') return no('unavailable', 'it does not hand over at this moment');
      return yes({ unconfirmed: drained.value });
    },
  };
}
