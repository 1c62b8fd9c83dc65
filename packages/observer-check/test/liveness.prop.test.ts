import {
  type ConnectionListing,
  evictPrincipal,
  type ListedConnection,
  principalLiveness,
} from '@plane3/observer-check';
import { done, refused, unknown } from '@plane3/protocol';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';

const X = { owner: 'local', actor: 'x' };
const uid = 'u'.repeat(26);
const connection = (cid: number, actor = 'other'): ListedConnection => ({
  cid,
  userKey: `U${actor}`,
  name: `agent local.${actor}`,
  tags: [`principal:local.${actor}`, `uid:${uid}`],
});

/** A broker's connections; `between` runs before each page and may let some come and go. */
class Crowd implements ConnectionListing {
  list: ListedConnection[];
  pages = 0;
  nextCid: number;
  readonly #between: (c: Crowd) => void;

  constructor(list: ListedConnection[], between: (c: Crowd) => void = () => {}) {
    this.list = list;
    this.nextCid = list.length + 1;
    this.#between = between;
  }

  page(offset: number, limit: number) {
    this.#between(this);
    this.pages++;
    const connections = this.list.slice(offset, offset + limit);
    const total = this.list.length;
    const server = { serverId: 'A', serverName: 'a', clustered: false };
    return Promise.resolve(done([{ ...server, total, offset, connections }]));
  }
}

describe('whoever is connected all the time is never called gone', () => {
  test('whatever comes and goes between the pages', async () => {
    const churn = fc.array(
      fc.record({ close: fc.array(fc.nat(60), { maxLength: 3 }), open: fc.nat(3) }),
      { maxLength: 40 },
    );
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 60 }),
        fc.nat(59),
        fc.integer({ min: 2, max: 9 }),
        churn,
        async (size, at, pageConnections, changes) => {
          const list = Array.from({ length: size }, (_, n) =>
            connection(n + 1, n === at % size ? 'x' : 'other'),
          );
          const crowd = new Crowd(list, (c) => {
            const change = changes[c.pages];
            if (change === undefined) return;
            c.list = c.list.filter((l) => l.name.endsWith('.x') || !change.close.includes(l.cid));
            for (let n = 0; n < change.open; n++) c.list.push(connection(c.nextCid++));
          });
          const verdict = await principalLiveness({ listing: crowd, target: X, pageConnections });
          expect(verdict.kind).not.toBe('gone');
        },
      ),
      { numRuns: 500 },
    );
  });

  test('S159 one goes with each page: unknown, and gone once it is quiet', async () => {
    const others = Array.from({ length: 1_100 }, (_, n) => connection(n + 1));
    let restless = true;
    const crowd = new Crowd(others, (c) => restless && c.list.shift());
    const ask = () => principalLiveness({ listing: crowd, target: X, pageConnections: 100 });
    expect(await ask()).toMatchObject({
      kind: 'unknown',
      reason: expect.stringContaining('changed while'),
    });
    restless = false;
    expect(await ask()).toEqual({ kind: 'gone' });
  });
});

describe('gone needs everybody to have answered', () => {
  const answering = (
    clustered: boolean,
    roster?: readonly string[],
    connections = [connection(1)],
  ): ConnectionListing => ({
    roster,
    page: () =>
      Promise.resolve(
        done([{ serverId: 'A', serverName: 'a', clustered, total: 1, offset: 0, connections }]),
      ),
  });

  test.each([
    ['a broker alone', answering(false), 'gone'],
    ['one of a cluster', answering(true), 'unknown'],
    ['all of the roster', answering(true, ['a']), 'gone'],
    ['not all of the roster', answering(true, ['a', 'b']), 'unknown'],
    [
      'one that does not say whose',
      answering(false, [], [{ ...connection(1), tags: [] }]),
      'unknown',
    ],
    ['nobody', { page: () => Promise.resolve(unknown('timeout')) }, 'unknown'],
    [
      'a malformed page',
      { page: () => Promise.resolve(refused('malformed', 'no page')) },
      'unknown',
    ],
  ] satisfies [string, ConnectionListing, string][])('%s', async (_, listing, kind) => {
    expect(await principalLiveness({ listing, target: X })).toMatchObject({ kind });
  });

  test('a listing without whoever asks is none of this account now, whatever else it says', async () => {
    const ask = (witness: string) =>
      principalLiveness({ listing: answering(false), target: X, witness });
    expect(await ask('Uother')).toEqual({ kind: 'gone' });
    expect(await ask('Uself')).toMatchObject({
      kind: 'unknown',
      reason: expect.stringContaining('Uself'),
    });
  });

  test('names that differ only in letter case are two principals, and so are two lifecycles', async () => {
    const listing = answering(false, [], [connection(1, 'X')]);
    expect(await principalLiveness({ listing, target: X })).toEqual({ kind: 'gone' });
    const target = { ...X, actor: 'X' };
    expect(await principalLiveness({ listing, target })).toMatchObject({ kind: 'live' });
    const other = { ...target, uid: 'v'.repeat(26) };
    expect(await principalLiveness({ listing, target: other })).toEqual({ kind: 'gone' });
  });
});

describe('an eviction', () => {
  const kickerOf = (crowd: Crowd, returns = 0) => {
    let left = returns;
    return {
      kick: (_: string, cid: number) => {
        crowd.list = crowd.list.filter((c) => c.cid !== cid);
        if (left-- > 0) crowd.list.push(connection(crowd.nextCid++, 'x'));
        return Promise.resolve(done('disconnected' as const));
      },
    };
  };
  const evict = (returns: number, revoked: readonly string[]) => {
    const crowd = new Crowd([connection(1), connection(2, 'x'), connection(3, 'x')]);
    const kicker = kickerOf(crowd, returns);
    return evictPrincipal({ listing: crowd, target: X, kicker, revoked });
  };

  test('S58 says whether something stops a return', async () => {
    const gone = { verdict: { kind: 'gone' }, disconnected: 2 };
    expect(await evict(0, [])).toEqual(done({ ...gone, revoked: false }));
    expect(await evict(0, ['Uelse'])).toEqual(done({ ...gone, revoked: false }));
    expect(await evict(0, ['Ux'])).toEqual(done({ ...gone, revoked: true }));
  });

  test('follows whoever comes back, and says so when it does not end', async () => {
    expect(await evict(3, [])).toMatchObject({
      value: { verdict: { kind: 'gone' }, disconnected: 5 },
    });
    expect(await evict(Infinity, [])).toMatchObject({ value: { verdict: { kind: 'live' } } });
  });

  test('S59 whoever is gone needs no evictor to be called so; whoever is there does', async () => {
    const crowd = new Crowd([connection(1)]);
    const ask = { listing: crowd, target: X, kicker: undefined, revoked: [] };
    expect(await evictPrincipal(ask)).toMatchObject({ value: { verdict: { kind: 'gone' } } });
    crowd.list.push(connection(2, 'x'));
    expect(await evictPrincipal(ask)).toMatchObject({ kind: 'refused', reason: 'not-provisioned' });
    const dropped = { page: () => Promise.resolve(unknown('a page was dropped')) };
    expect(await evictPrincipal({ ...ask, listing: dropped })).toMatchObject({
      value: { verdict: { kind: 'unknown' } },
    });
  });
});
