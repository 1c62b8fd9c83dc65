import type { Logger } from '@plane3/deliveryd';
import * as link from '@plane3/link';
import { done, Plane3Error, refused, unknown } from '@plane3/protocol';
import { type Trust, TrustStore } from '@plane3/space';
import * as nats from '@plane3/space/nats';
import { afterEach, expect, test, vi } from 'vitest';
import * as context from '../src/context.ts';
import { keepRevoked } from '../src/kept-revoked.ts';
import * as otherRoot from '../src/other-root.ts';
import { ReadsDue } from '../src/reads-due.ts';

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

test.each(['own', 'external'])(
  'that an %s broker takes no revocations is said once each time that it begins',
  async (broker) => {
    const pushes = [
      unknown('timeout'),
      refused('rejected', 'disk'),
      done(undefined),
      unknown('timeout'),
    ];
    const stop = new AbortController();
    const trust = { revocations: () => ({ U: 1 }) } as unknown as Trust;
    const links = {
      get: async () => ({}),
      push: async () => pushes.shift(),
    } as unknown as nats.AdminLinks;
    vi.spyOn(TrustStore.prototype, 'open').mockReturnValue(trust);
    vi.spyOn(otherRoot, 'otherRootRefusal').mockResolvedValue(undefined);
    vi.spyOn(context, 'withAdmin').mockImplementation((_, look) => look(links));
    vi.spyOn(ReadsDue.prototype, 'isDue').mockReturnValue(true);
    vi.spyOn(nats, 'missedRevocations').mockResolvedValue(done(1));
    const endReads = vi.spyOn(nats, 'endForbiddenReads').mockResolvedValue(done(0));
    let looks = pushes.length;
    vi.spyOn(link, 'pause').mockImplementation(async () => void (--looks === 0 && stop.abort()));
    const events: string[] = [];
    const tell = ({ event }: { event: string }) => events.push(event);
    const mesh = { root: '/mesh', space: 'main', record: { broker } } as context.MeshContext;
    await keepRevoked(mesh, { warn: tell, error: tell } as unknown as Logger, stop.signal);
    expect(events).toEqual(['manager.not-revoked', 'manager.revoked-again', 'manager.not-revoked']);
    expect(endReads).toHaveBeenCalledTimes(4);
  },
);
