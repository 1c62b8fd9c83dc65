import type { JetStreamApi, Publisher } from '@plane3/link';
import { done } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { NatsCheckpoints } from '../src/nats/checkpoints.ts';
import { NatsSchedules } from '../src/nats/schedules.ts';

/** As a broker answers whose disk fails reads (ADR 101). */
const api = {
  lastOf: async () => done(undefined),
  hasSubject: async () => done(true),
} as unknown as JetStreamApi;

test('an unreadable checkpoint is not absent: its timer would be refused for good', async () => {
  expect(await new NatsCheckpoints(api, 'b').status('flow', 't')).toMatchObject({
    kind: 'unknown',
  });
});

test('an unreadable fire is not none: its timer would fire again', async () => {
  const schedules = new NatsSchedules({
    api,
    publisher: {} as Publisher,
    stream: 'S',
    prefix: 'cotal.main',
  });
  const timer = {
    endpoint: 'flow',
    instanceId: 'a'.repeat(26),
    epoch: '1',
    timerId: 't',
    verb: 'fire',
  } as const;
  expect(await schedules.lastFire(timer)).toMatchObject({ kind: 'unknown' });
});
