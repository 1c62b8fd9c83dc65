import type { Logger } from '@plane3/deliveryd';
import * as link from '@plane3/link';
import { done, type Outcome, Plane3Error, refused, spaceNames, unknown } from '@plane3/protocol';
import { type Trust, TrustStore } from '@plane3/space';
import * as nats from '@plane3/space/nats';
import { afterEach, expect, test, vi } from 'vitest';
import * as context from '../src/context.ts';
import * as otherRoot from '../src/other-root.ts';
import { ReadsDue } from '../src/reads-due.ts';
import { keepRevoked } from '../src/revocation-keeper.ts';

afterEach(() => void vi.restoreAllMocks());

/** Of a root that has revoked one key. */
function trustWith(noted: Set<string>): Trust {
  const letIn = {
    list: () => [...noted],
    remove: (keys: string[]) => keys.map((key) => noted.delete(key)),
  };
  return { revocations: () => ({ U: 1 }), uidOfRevoked: () => 'uid', letIn } as unknown as Trust;
}

test.each([
  ['its own broker', undefined, 1],
  ['no broker of a copy of its root', new Plane3Error('failed-precondition'), 0],
])('the manager compares revocations with %s', async (_, refusal, looks) => {
  vi.spyOn(TrustStore.prototype, 'open').mockReturnValue(trustWith(new Set()));
  vi.spyOn(otherRoot, 'otherRootRefusal').mockResolvedValue(refusal);
  const look = vi.spyOn(context, 'withAdmin').mockResolvedValue(undefined);
  const mesh = { root: '/mesh', space: 'main', record: { broker: 'own' } } as context.MeshContext;
  await keepRevoked(mesh, {} as Logger, AbortSignal.timeout(1));
  expect(look).toHaveBeenCalledTimes(looks);
});

/**
 * So many looks of the manager at a broker that lets a revoked key in, and answers pushes so.
 * `lettingIn`: the key is noted, and so many brokers let it in at each question; then none.
 */
async function looksAt(
  broker: string,
  looks: number,
  pushes: Outcome<void>[],
  missed = ['U'],
  lettingIn: number[] = [],
  areNotesUnread = false,
) {
  const stop = new AbortController();
  const noted = new Set(lettingIn.length > 0 ? ['U'] : []);
  const trust = trustWith(noted);
  if (areNotesUnread) vi.spyOn(trust.letIn, 'list').mockThrow(new Error('EACCES'));
  const links = {
    trust,
    names: spaceNames('main'),
    get: async () => ({}),
    push: async () => pushes.shift(),
    brokersLettingIn: async (keys: string[]) =>
      new Map(keys.map((k) => [k, lettingIn.shift() ?? 0])),
  } as unknown as nats.AdminLinks;
  vi.spyOn(TrustStore.prototype, 'open').mockReturnValue(trust);
  vi.spyOn(otherRoot, 'otherRootRefusal').mockResolvedValue(undefined);
  vi.spyOn(context, 'withAdmin').mockImplementation((_, look) => look(links));
  const asks = vi
    .spyOn(nats, 'missedRevocations')
    .mockImplementation(async () => done(pushes.length > 0 ? missed : []));
  vi.spyOn(nats, 'holdsOldBars').mockResolvedValue(done(false));
  const endReads = vi.spyOn(nats, 'endForbiddenReads').mockResolvedValue(done(0));
  const endPulls = vi.spyOn(nats.LatePulls.prototype, 'add');
  vi.spyOn(nats.Agents.prototype, 'list').mockResolvedValue(done([]));
  let left = looks;
  vi.spyOn(link, 'pause').mockImplementation(async () => void (--left === 0 && stop.abort()));
  const events: string[] = [];
  const tell = ({ event }: { event: string }) => events.push(event);
  const mesh = { root: '/mesh', space: 'main', record: { broker } } as context.MeshContext;
  await keepRevoked(mesh, { warn: tell, error: tell } as unknown as Logger, stop.signal);
  return { events, asks, endReads, noted, pulled: endPulls.mock.calls.flat(2) };
}

const TIMEOUT = unknown('timeout');

test.each(['own', 'external'])(
  'that an %s broker takes no revocations is said once each time that it begins',
  async (broker) => {
    vi.spyOn(ReadsDue.prototype, 'isDue').mockReturnValue(true);
    const pushes = [TIMEOUT, refused('rejected', 'disk'), done(undefined), TIMEOUT];
    const { events, endReads } = await looksAt(broker, 4, pushes);
    expect(events).toEqual(['manager.not-revoked', 'manager.revoked-again', 'manager.not-revoked']);
    expect(endReads).toHaveBeenCalledTimes(4);
  },
);

test.each([
  ['pushes', 0, 3],
  ['questions', 3, 0],
])(
  'an own broker that fails %s is asked at each look, until it knows all',
  async (_, unanswered, untaken) => {
    for (let n = 0; n < unanswered; n++)
      vi.spyOn(nats, 'missedRevocations').mockResolvedValueOnce(TIMEOUT);
    const { events, asks } = await looksAt('own', 8, [
      ...Array(untaken).fill(TIMEOUT),
      done(undefined),
    ]);
    expect(events.at(-1)).toBe('manager.revoked-again');
    expect(asks).toHaveBeenCalledTimes(4);
  },
);

test('the manager replaces a token whose bars have had their time, and no other (ADR 132)', async () => {
  vi.spyOn(ReadsDue.prototype, 'isDue').mockReturnValue(true);
  vi.spyOn(nats, 'holdsOldBars').mockResolvedValueOnce(TIMEOUT).mockResolvedValueOnce(done(true));
  const pushes = [done(undefined), done(undefined)];
  const { events } = await looksAt('own', 4, pushes, []);
  expect([events, pushes.length]).toEqual([[], 1]);
});

test.each(
  ['own', 'external'].flatMap(
    (broker) =>
      [
        [broker, 'all refuse it', [0], 1, 0],
        [broker, 'one stays away', Array(8).fill(1), 1, 1],
        [broker, 'one is back', [1, 1, 1], 2, 0],
        [broker, 'of two that were away one is back', [2, 2, ...Array(6).fill(1)], 2, 1],
      ] as const,
  ),
)(
  'the pulls of a noted key beside an %s broker, where %s (ADR 155)',
  async (broker, _, lettingIn, ends, left) => {
    const { pulled, noted } = await looksAt(broker, 8, [], [], [...lettingIn]);
    expect([pulled.length, noted.size]).toEqual([ends, left]);
  },
);

test('a key stays noted while its pulls cannot be ended', async () => {
  vi.spyOn(nats.LatePulls.prototype, 'look').mockResolvedValue(TIMEOUT);
  expect((await looksAt('own', 8, [], [], [0])).noted.size).toBe(1);
});

test('the pulls of a noted key end again where a broker has to be told of it again', async () => {
  const ok = done(undefined);
  expect((await looksAt('external', 8, [ok, ok, ok], ['U'], Array(8).fill(1))).pulled).toEqual([
    'U',
    'U',
  ]);
});

test.each(['own', 'external'])(
  'those of keys that an %s broker had let in are looked at until that works, and a failure is said once',
  async (broker) => {
    const looks = vi.spyOn(nats.LatePulls.prototype, 'look');
    looks.mockResolvedValueOnce(TIMEOUT).mockResolvedValueOnce(TIMEOUT);
    const { pulled, events } = await looksAt(broker, 8, [done(undefined)], ['U'], [0]);
    expect([pulled, looks.mock.calls.length]).toEqual([['U'], 3]);
    expect(events).toEqual(['manager.revoked-again', 'manager.pull-stays']);
  },
);

test('they end again where a broker has come and gone between two looks', async () => {
  const unheard = vi.spyOn(nats, 'unheardBrokers');
  for (const s of [5, 10, 15, 4, 9, 14])
    unheard.mockResolvedValueOnce(done(new Map([['n1', s * 1e3]])));
  const { pulled, endReads } = await looksAt('external', 6, [], [], Array(6).fill(1));
  expect([pulled, endReads.mock.calls.length]).toEqual([['U', 'U'], 3]);
});

test('notes that cannot be read are said once, and stop neither the revocation nor the end of its pulls', async () => {
  const { pulled, events } = await looksAt('external', 6, [done(undefined)], ['U'], [], true);
  expect([pulled, events]).toEqual([['U'], ['manager.pull-stays', 'manager.revoked-again']]);
});
