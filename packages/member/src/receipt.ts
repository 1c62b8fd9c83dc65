import { ASK_EACH_KIND, type ReceiptData } from '@plane3/endpoint';
import type { Caller, CallFailure, CallResult } from '@plane3/endpoint/nats';

const OF_ANY_SHARD = { deadlineMs: 5_000, keepsPin: true };

interface PostOfOwn {
  readonly channel: string;
  readonly seq: number;
}

/**
 * What became of the copies of a post. In a space of several shards each daemon counts those of its
 * own members: all of them are asked, and one that does not answer fails the whole.
 */
export async function askReceipt(
  caller: Pick<Caller, 'call'>,
  post: PostOfOwn,
): Promise<CallResult<ReceiptData>> {
  const answer = await caller.call('receipt', post, OF_ANY_SHARD);
  const instances = answer.ok ? undefined : instancesIn(answer);
  if (instances === undefined) return answer;
  const parts = await Promise.all(
    instances.map((instanceId) =>
      instanceId === null ? nobody : caller.call('receipt', post, { ...OF_ANY_SHARD, instanceId }),
    ),
  );
  let whole: CallResult<ReceiptData> = answer;
  for (const part of parts) {
    if (!part.ok) return part;
    whole = whole.ok ? { ...part, data: sum(whole.data, part.data) } : part;
  }
  return whole;
}

const nobody: CallFailure = {
  ok: false,
  code: 'unavailable',
  message: 'nobody serves a part of the space: not all copies can be counted',
  outcome: 'not-executed',
};

function instancesIn({ details }: CallFailure): readonly (string | null)[] | undefined {
  const found = details?.find((d) => d.kind === ASK_EACH_KIND)?.['instances'];
  const isList = Array.isArray(found) && found.every((i) => i === null || typeof i === 'string');
  return isList && found.length > 0 ? found : undefined;
}

const sum = (a: ReceiptData, b: ReceiptData): ReceiptData => ({
  ...a,
  stored: a.stored + b.stored,
  pending: a.pending + b.pending,
  handedOver: a.handedOver + b.handedOver,
  confirmed: a.confirmed + b.confirmed,
  withheld: a.withheld + b.withheld,
  disposed: a.disposed + b.disposed,
  deadLettered: a.deadLettered + b.deadLettered,
  unknown: a.unknown + b.unknown,
  oldestAgeMs:
    a.oldestAgeMs === null || b.oldestAgeMs === null
      ? (a.oldestAgeMs ?? b.oldestAgeMs)
      : Math.max(a.oldestAgeMs, b.oldestAgeMs),
  asOf: Math.min(a.asOf, b.asOf),
});
