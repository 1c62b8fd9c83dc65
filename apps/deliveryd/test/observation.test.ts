import { SECRET_READ_MS_MAX } from '@plane3/observer-check';
import { afterEach, expect, test, vi } from 'vitest';
import type { Mesh } from '../src/mesh.ts';
import { Observation } from '../src/observation.ts';

afterEach(() => void vi.useRealTimers());

test('a read of a secret that is never answered holds up no watch for good', async () => {
  vi.useFakeTimers();
  const mesh = { secrets: { where: String, read: () => new Promise(() => {}) } } as unknown as Mesh;
  const failed = vi.fn();
  new Observation(mesh, { account: 'A', userKey: 'U' }).watch(undefined).catch(failed);
  await vi.advanceTimersByTimeAsync(SECRET_READ_MS_MAX);
  expect(failed).toHaveBeenCalledWith(expect.objectContaining({ code: 'observer-unreadable' }));
});
