import type { AttachData } from '@plane3/endpoint';
import { Attachment } from './attachment.ts';
import { ConfirmBatch } from './confirm-batch.ts';
import { DirectReceiver } from './direct-hand-over.ts';
import type { OwnDaemon } from './own-daemon.ts';
import { Receiver, type ReceiverPorts } from './receiver.ts';

/** What receives: by the durable, directly, and what decides between the two. */
export interface Receiving {
  readonly receiver: Receiver;
  readonly attachment: Attachment;
  readonly direct: DirectReceiver | undefined;
}

export function receiving(
  o: Omit<ReceiverPorts, 'attachment' | 'confirms'> & {
    readonly daemon: OwnDaemon;
    /** Whether direct hand-over is tried. */
    readonly directly: boolean;
    readonly onChange: () => void;
    readonly onAnswer: (data: AttachData) => void;
  },
): Receiving {
  const { link, prefix, member, inbox, daemon, onChange } = o;
  const direct: DirectReceiver | undefined = o.directly
    ? new DirectReceiver({
        link,
        prefix,
        member,
        isSeen: o.isSeen,
        onHeldUp: () => attachment.anew(),
        onCopy: (copy, token) => receiver.put(copy, token),
        onUnreadable: (token, reason) => void confirms.refuse(token, reason),
        onStranger: (instanceId) => attachment.stranger(instanceId),
      })
    : undefined;
  const connected = () => link.connected;
  const onAnswer = (data: AttachData): void => {
    receiver.attached(data);
    o.onAnswer(data);
  };
  const hasLeftovers = (): Promise<boolean> => receiver.hasLeftovers();
  const attachment = new Attachment({
    daemon,
    direct,
    connected,
    hasLeftovers,
    onChange,
    onAsk: () => receiver.attaching(),
    onAnswer,
  });
  const confirms = new ConfirmBatch({ link, inbox, prefix, member });
  const receiver: Receiver = new Receiver({ ...o, attachment, confirms });
  return { receiver, attachment, direct };
}
