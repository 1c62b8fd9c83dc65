// The sweep runs in one piece, and everybody waits for it: beside 1,000 members with a whole window each
// it took 16 ms, and every tenth one a tenth of a second (ADR 118).
import { type Event, initial, limitsOf, settingsOf, step } from '@plane3/reader';
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { World } from './world.ts';

const SWEEP_MS = 1_000;
const SWEEPS = 10;

async function busyWorld(count: number): Promise<{ w: World; members: string[] }> {
  const w = new World();
  const members = w.members(count);
  await w.boot();
  for (const member of members) {
    await w.attach(member);
    w.post(member);
  }
  await w.time.settle();
  return { w, members };
}

test('each sweep judges anew what a tenth of the members have in hand, and ten sweeps what all have', async () => {
  const { w, members } = await busyWorld(3 * SWEEPS);
  const asked = vi.spyOn(w.memberships, 'generationState');
  for (let n = 1; n <= SWEEPS; n++) {
    await w.time.advance(SWEEP_MS);
    expect(asked).toHaveBeenCalledTimes(3 * n);
  }
  expect(asked.mock.calls.map(([of]) => of.member).sort()).toEqual(members.toSorted());
});

test('a right that went untold is heeded within ten sweeps, whoever else comes and goes', async () => {
  const { w, members } = await busyWorld(3 * SWEEPS);
  const [going, staying] = [members.slice(0, SWEEPS), members.slice(SWEEPS)];
  for (const member of staying) w.rights.set(member, []);
  for (const member of going) {
    void w.reader.detach(member);
    await w.time.advance(SWEEP_MS);
  }
  expect(staying.flatMap((member) => w.handOver.of(member))).toEqual([]);
});

const LIMITS = limitsOf(settingsOf({ ackWaitMs: 10_000 }));
const WALL_MS = 1_000_000;
const allow = () => ({ kind: 'allow' }) as const;

function attached() {
  const w = new World();
  const bob = w.member('bob');
  const s = initial(bob, LIMITS, 0);
  step(s, { kind: 'attach', nowMs: 0, untilMs: Number.POSITIVE_INFINITY }, allow);
  const adopt = (nowMs: number, ageMs: number): Event => {
    const facts = w.put(bob);
    const storedNs = `${WALL_MS - ageMs}000000`;
    const copies = [{ facts, bytes: 1, handOver: 1, copySeq: facts.storeSeq, storedNs }];
    return { kind: 'adopt', nowMs, wallMs: WALL_MS, copies };
  };
  return { s, adopt };
}

test('copies are not gone through while none can be old, also once an old one has gone', () => {
  const { s, adopt } = attached();
  for (const ageMs of [LIMITS.copyAgeMs, 0]) step(s, adopt(0, ageMs), allow);
  step(s, { kind: 'taken-back', storeSeqs: [...s.held.keys()].slice(0, 1), nowMs: 0 }, allow);
  step(s, { kind: 'tick', nowMs: 0 }, allow);
  const walks = vi.spyOn(s.held, 'values');
  step(s, { kind: 'tick', nowMs: LIMITS.copyAgeMs - 1 }, allow);
  expect(walks).not.toHaveBeenCalled();
});

test('whatever makes a copy older or younger, a tick recalls exactly those that are old', async () => {
  const happening = fc.record({
    kind: fc.constantFrom('adopt', 'working', 'given-back', 'aged', 'taken-back'),
    which: fc.nat(2),
    ms: fc.nat(LIMITS.copyAgeMs / 2),
  });
  await fc.assert(
    fc.property(fc.array(happening, { maxLength: 40, size: 'max' }), (all) => {
      const { s, adopt } = attached();
      const out = () => [...s.held.values()].filter((h) => h.state === 'handed-over');
      let nowMs = 0;
      for (const { kind, which, ms } of all) {
        nowMs += ms;
        const { copySeq = 0, storedNs = '' } = out()[which] ?? {};
        const said = { copySeq, storedNs, storeSeqs: [copySeq], nowMs };
        step(s, kind === 'adopt' ? adopt(nowMs, which * ms) : { kind, ...said }, allow);
        const old = out().filter((h) => nowMs - h.sinceMs >= LIMITS.copyAgeMs);
        const { decisions } = step(s, { kind: 'tick', nowMs }, allow);
        expect(decisions.flatMap((d) => (d.kind === 'recall' ? d.storeSeqs : []))).toEqual(
          old.map((h) => h.facts.storeSeq),
        );
      }
    }),
    { numRuns: 300 },
  );
});
