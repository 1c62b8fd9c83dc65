import type { Logger } from '@plane3/deliveryd';
import { Plane3Error } from '@plane3/protocol';
import { type Trust, TrustStore } from '@plane3/space';
import { afterEach, expect, test, vi } from 'vitest';
import * as context from '../src/context.ts';
import { keepRevoked } from '../src/kept-revoked.ts';
import * as otherRoot from '../src/other-root.ts';

afterEach(() => void vi.restoreAllMocks());

test.each([
  ['its own broker', undefined, 1],
  ['no broker of a copy of its root', new Plane3Error('failed-precondition'), 0],
])('the manager compares revocations with %s', async (_, refusal, looks) => {
  const trust = { revocations: () => ({ U: 1 }) } as unknown as Trust;
  vi.spyOn(TrustStore.prototype, 'open').mockReturnValue(trust);
  vi.spyOn(otherRoot, 'otherRootRefusal').mockResolvedValue(refusal);
  const look = vi.spyOn(context, 'withAdmin').mockResolvedValue(undefined);
  const mesh = { root: '/mesh', space: 'main', record: { broker: 'own' } } as context.MeshContext;
  await keepRevoked(mesh, {} as Logger, AbortSignal.timeout(1));
  expect(look).toHaveBeenCalledTimes(looks);
});
