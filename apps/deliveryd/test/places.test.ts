import { type HandlerContext, type StepAside, WORK_LIMITS, WorkQueue } from '@plane3/endpoint';
import { expect, test } from 'vitest';
import { deliveryHandlers, type HandlerParts } from '../src/handlers.ts';
import { NAMES } from './world.ts';

test('who waits for the registry or the reader keeps no place of the endpoint from others', async () => {
  const never = (): Promise<never> => new Promise(() => {});
  const handlers = deliveryHandlers({
    names: NAMES,
    registry: { join: never, leave: never, membershipsOf: () => [], earlierOf: () => [] },
    reader: { attach: never, detach: never },
    rights: { rowOf: () => ({}) },
    settledRights: never,
    state: () => ({ state: 'serving' }),
  } as unknown as HandlerParts);
  const caller = { owner: 'local', actor: 'bob', uid: 'b'.repeat(26) };
  const context = (stepAside: StepAside) =>
    ({ caller, deadlineMs: 5_000, stepAside }) as HandlerContext;
  const queue = new WorkQueue({ ...WORK_LIMITS, runningMax: 1 });
  const channel = 'team';
  const own = { mode: 'dlv', window: 64, bytes: 1 << 20 } as const;
  queue.offer('a', async (s) => void (await handlers.join?.(context(s), { channel })));
  queue.offer('b', async (s) => void (await handlers.leave?.(context(s), { channel })));
  queue.offer('c', async (s) => void (await handlers.detach?.(context(s), { mode: 'dlv' })));
  queue.offer('f', async (s) => void (await handlers.attach?.(context(s), own)));
  const rights = { bucket: NAMES.buckets.acl, revision: 1 };
  queue.offer('d', async (s) => void (await handlers.settled?.(context(s), rights)));
  const health = new Promise((ok) => {
    queue.offer('e', async (s) => ok(await handlers.health?.(context(s), {})));
  });
  expect(await health).toMatchObject({ ok: true, data: { state: 'serving' } });
});
