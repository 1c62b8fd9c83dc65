import type { LifecycleKey } from '@plane3/protocol';
import type { AckSeen } from '../confirmation.ts';
import { copySeqOf, saidIn } from './tokens.ts';

/** Stands where an ack of a durable names that durable; no durable has such a name. */
const HEAD = 'hand:';

/** The member that a direct confirmation came from; `undefined` for the name of a durable. */
export const directMemberOf = (durable: string): LifecycleKey | undefined =>
  durable.startsWith(HEAD) ? durable.slice(HEAD.length) : undefined;

/**
 * One message on a member's confirmation subject as acks of copies. The broker vouches for the
 * member, which may write whatever it likes: what is no token of ours becomes an ack that
 * confirms nothing and is counted as foreign, at most one a message where the whole is not sound.
 */
export function directAcks(member: LifecycleKey, body: Uint8Array): AckSeen[] {
  const durable = `${HEAD}${member}`;
  const foreign: AckSeen = { durable, seq: 0, storedNs: '', payload: 'other' };
  const said = saidIn(body);
  if (said === undefined) return [foreign];
  return said.map(({ token, refuse }) => {
    const seq = copySeqOf(token);
    if (seq === undefined) return foreign;
    return refuse === undefined
      ? { durable, seq, storedNs: token, payload: 'ack' }
      : { durable, seq, storedNs: token, payload: 'term', detail: refuse };
  });
}
