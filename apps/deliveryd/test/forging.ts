import { DELIVERY_COMMANDS } from '@plane3/endpoint';
import type { Link } from '@plane3/link';
import { type Lifecycle, principalId } from '@plane3/protocol';

/** A whole and valid request of somebody else: only its way to the daemon is wrong. */
export function leaveOf(victim: Lifecycle, channel = 'team'): unknown {
  const { inputDigest, outputDigest } = DELIVERY_COMMANDS.get('leave') as never;
  return {
    v: 1,
    id: 'forged',
    op: { endpoint: 'delivery', command: 'leave', inputDigest, outputDigest },
    class: 'ephemeral',
    replyExpected: true,
    args: { channel },
    from: { id: principalId(victim), name: victim.actor },
    deadlineMs: 5_000,
  };
}

/** Past the checks of the client. */
export function writeRaw(link: Link, frame: string): void {
  const { protocol } = link.nc as unknown as { protocol: { sendCommand(text: string): void } };
  protocol.sendCommand(frame);
}
