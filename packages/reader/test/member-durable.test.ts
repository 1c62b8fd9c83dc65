import type { JetStreamApi } from '@plane3/link';
import { done, spaceNames } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { MemberDurable } from '../src/nats/member-durable.ts';
import { memberKey } from './world.ts';

test.each([
  ['a broker with an empty disk', 'unknown', true, undefined],
  ['its leader', 'done', true, { leader: 'a' }],
  ['a single broker', 'done', false, undefined],
])('all zeros of a durable, told by %s, are %s', async (_, kind, isReplicated, cluster) => {
  const zero = { consumer_seq: 0, stream_seq: 0 };
  const config = { deliver_policy: 'all', ack_policy: 'explicit' };
  const info = { config, cluster, delivered: zero, ack_floor: zero, num_pending: 0 };
  const durable = new MemberDurable({
    api: { consumerInfo: async () => done(info) } as unknown as JetStreamApi,
    names: spaceNames('main'),
    ackWaitMs: 1,
    isReplicated: () => isReplicated,
    proveEndAnew: async () => true,
  });
  expect(await durable.floorOf(memberKey('bob'))).toMatchObject({ kind });
});
