import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '@plane3/testkit';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { apiCall } from './support/links.ts';
import { deleteConsumers, put, remove, type ViewWorld, viewWorld } from './support/view-world.ts';

/** One change that the broker has acknowledged; a purge has no revision of its own. */
interface Change {
  readonly revision: number;
  readonly value: string | undefined;
  readonly ackedMs: number;
}

const FRESHNESS_MS = 600;
const KEYS = 5;
const key = fc.integer({ min: 0, max: KEYS - 1 }).map((i) => `k${i}`);
const forMs = fc.constantFrom(0, 10, 100, 300, 700, 1_000);

/** What disturbs the view is followed by a change that it must not miss. */
const step = fc.oneof(
  { weight: 3, arbitrary: fc.record({ do: fc.constant('put' as const), key }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant('delete' as const), key }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant('purge' as const), key }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant('cut' as const), key }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant('hold' as const), key, forMs }) },
  {
    weight: 1,
    arbitrary: fc.record({
      do: fc.constant('lose' as const),
      key,
      forMs: fc.constantFrom(0, 10, 100),
    }),
  },
  { weight: 2, arbitrary: fc.record({ do: fc.constant('delete consumer' as const), key }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('restart' as const), key }) },
  { weight: 5, arbitrary: fc.record({ do: fc.constant('pause' as const), forMs }) },
);
type Step = typeof step extends fc.Arbitrary<infer S> ? S : never;

class Reference {
  readonly #changes = new Map<string, Change[]>();

  /** The key whose removal is sent and not acknowledged. */
  removing: string | undefined;

  changed(key: string, revision: number, value: string | undefined): void {
    this.removing = undefined;
    const changes = this.#changes.get(key) ?? [];
    changes.push({ revision, value, ackedMs: performance.now() });
    this.#changes.set(key, changes);
  }

  revisionOf(key: string): number {
    return this.#changes.get(key)?.at(-1)?.revision ?? 0;
  }

  /**
   * A broker that is killed may forget removals, and what they removed is back. Nothing is known
   * of those keys until they change again.
   */
  removalsMayBeForgotten(): void {
    for (const [key, changes] of this.#changes) {
      const last = changes.at(-1);
      if (last?.value === undefined && last !== undefined)
        this.#changes.set(key, [{ ...last, ackedMs: Number.POSITIVE_INFINITY }]);
    }
  }

  get keys(): Iterable<string> {
    return this.#changes.keys();
  }

  /** What a view that says `current` at this moment may not be like. */
  violations(view: ViewWorld['view'], nowMs: number): string[] {
    const found: string[] = [];
    for (const [key, changes] of this.#changes) {
      const old = changes.findLastIndex((c) => c.ackedMs < nowMs - FRESHNESS_MS);
      const seen = view.get(key);
      const allowed = changes.slice(Math.max(old, 0));
      const matches = (c: Change): boolean =>
        seen === undefined ? c.value === undefined : c.revision === seen.revision;
      // A change may be seen before its acknowledgement is: what is newer than all is no fault.
      const newer =
        seen === undefined ? key === this.removing : seen.revision > this.revisionOf(key);
      if (old >= 0 && !newer && !allowed.some(matches))
        found.push(`${key} is ${JSON.stringify(seen)}, of ${JSON.stringify(allowed)}`);
    }
    return found;
  }
}

async function perform(w: ViewWorld, reference: Reference, s: Step, value: string): Promise<void> {
  if (s.do === 'pause') return sleep(s.forMs);
  if (s.do === 'delete' || s.do === 'purge') reference.removing = s.key;
  if (s.do === 'delete') return reference.changed(s.key, await remove(w.b, s.key), undefined);
  if (s.do === 'purge') {
    await apiCall(w.admin, 'STREAM.PURGE.KV_b', { filter: `$KV.b.${s.key}` });
    return reference.changed(s.key, reference.revisionOf(s.key) + 0.5, undefined);
  }
  if (s.do === 'cut') w.relay.cut();
  if (s.do === 'hold') {
    w.relay.hold();
    setTimeout(() => w.relay.release(), s.forMs); // the walk goes on meanwhile
  }
  if (s.do === 'lose') {
    w.relay.drop('toClient');
    setTimeout(() => w.relay.pass('toClient'), s.forMs);
  }
  if (s.do === 'delete consumer') await deleteConsumers(w);
  if (s.do === 'restart') {
    reference.removalsMayBeForgotten();
    await w.nats.restart();
    await eventually(() => w.admin.connected);
    await eventually(() => apiCall(w.admin, 'STREAM.INFO.KV_b', {}));
  }
  reference.changed(s.key, await put(w.b, s.key, value), value);
}

async function stored(w: ViewWorld, reference: Reference): Promise<Record<string, string>> {
  const rows: Record<string, string> = {};
  for (const key of reference.keys) {
    const found = await w.b.get(key);
    if (found.kind !== 'done') throw new Error(JSON.stringify(found));
    if (found.value !== undefined) rows[key] = Buffer.from(found.value.value).toString();
  }
  return rows;
}

async function walk(steps: readonly Step[]): Promise<void> {
  const w = await viewWorld({ view: { freshnessMs: FRESHNESS_MS, backOffMaxMs: 800 } });
  const reference = new Reference();
  const violations: string[] = [];
  let samples = 0;
  await w.view.start();
  const sampler = setInterval(() => {
    if (w.view.state !== 'current') return;
    samples++;
    violations.push(...reference.violations(w.view, performance.now()));
  }, 5);
  try {
    for (const [i, s] of steps.entries()) {
      await perform(w, reference, s, String(i));
      expect((await w.consumers()).length).toBeLessThanOrEqual(1);
    }
    await sleep(1_000); // the longest hold is over
    w.relay.cut(); // what was swallowed may have broken the protocol's framing for good
    await eventually(async () => {
      expect(w.view.state).toBe('current');
      // What the bucket holds: a broker that is killed may forget a removal.
      expect(w.contents()).toEqual(await stored(w, reference));
      await expect.poll(() => w.consumers()).toHaveLength(1);
      return true;
    });
    await sleep(100);
  } finally {
    clearInterval(sampler);
    await w.view.stop();
  }
  expect(violations).toEqual([]);
  expect(samples).toBeGreaterThan(0);
}

test('whatever happens it ends equal, and is never current behind an old change', async () => {
  const steps = fc.array(step, { minLength: 12, maxLength: 14 });
  // Four walks at once, each with a broker of its own: they mostly wait.
  const walks = fc.property(fc.tuple(steps, steps, steps, steps), async (four) => {
    await Promise.all(four.map(walk));
  });
  await fc.assert(walks, { numRuns: 1, endOnFailure: true });
});
