import {
  type ApiRefusal,
  type ConsumerInfo,
  isByLeader,
  type JetStreamApi,
  NO_LEADER,
  untilLeaderAnswers,
} from '@plane3/link';
import { type Outcome, refused } from '@plane3/protocol';

/** A durable as its leader tells of it. One that was made while a broker was away may have none, where its stream has. */
export async function ledDurable(
  api: JetStreamApi,
  stream: string,
  name: string,
): Promise<Outcome<ConsumerInfo, ApiRefusal | 'no-leader'>> {
  if (!api.isClustered) return api.consumerInfo(stream, name);
  const info = await untilLeaderAnswers(async () => {
    const o = await api.consumerInfo(stream, name);
    // A single broker that names a cluster tells of none here.
    return o.kind === 'done' && o.value.cluster !== undefined && !isByLeader(o.value)
      ? NO_LEADER
      : o;
  });
  return info === NO_LEADER ? refused('no-leader', name) : info;
}
