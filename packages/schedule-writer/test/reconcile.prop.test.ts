import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { request, subject, timer, waiting } from './support/facts.ts';
import { rig } from './support/rig.ts';

const MINUTE = 60_000;
const STEP_MS = 40_000;
const IDS = ['t0', 't1', 't2', 't3'] as const;

type Act =
  | { readonly kind: 'ask' | 'answer' | 'plant' | 'extend-silently'; readonly id: number }
  | { readonly kind: 'lose' | 'lose-all' | 'stick' | 'restart' }
  | { readonly kind: 'pass'; readonly ms: number }
  | { readonly kind: 'fault'; readonly on: 'arm' | 'armed' | 'status' | 'walk' | 'lastFire' };

const id = fc.nat(IDS.length - 1);
const act: fc.Arbitrary<Act> = fc.oneof(
  fc.record({ kind: fc.constantFrom('ask', 'answer', 'plant', 'extend-silently'), id }),
  fc.record({ kind: fc.constantFrom('lose', 'lose-all', 'stick', 'restart') }),
  fc.record({ kind: fc.constant('pass' as const), ms: fc.nat(3 * MINUTE) }),
  fc.record({
    kind: fc.constant('fault' as const),
    on: fc.constantFrom('arm', 'armed', 'status', 'walk', 'lastFire'),
  }),
);

/** What the runs know: a timer that waits has a generation and a deadline. */
interface Run {
  readonly generation: number;
  readonly deadlineMs: number;
  readonly asked: boolean;
  readonly waits: boolean;
}

describe('whatever is lost, planted or stuck in between', () => {
  it('every timer that was asked for and waits has fired for its generation, and no other one', async () => {
    await fc.assert(
      fc.property(fc.array(act, { maxLength: 25 }), async (acts) => {
        const r = rig();
        /** In steps below the acknowledgement wait. */
        const pass = async (ms: number): Promise<void> => {
          for (let left = ms; left > 0; left -= STEP_MS) await r.pass(Math.min(STEP_MS, left));
        };
        let writer = r.writer;
        writer.start();
        const runs = new Map<string, Run>();
        const wait = (name: string, inMs: number, asked: boolean): void => {
          const generation = (runs.get(name)?.generation ?? 0) + 1;
          const deadlineMs = r.timers.wallMs() + inMs;
          r.world.setStatus('flow', name, waiting(deadlineMs, generation));
          runs.set(name, { generation, deadlineMs, asked, waits: true });
          if (asked) r.world.request(request(name, generation));
        };
        for (const a of acts) {
          if (a.kind === 'pass') await pass(a.ms);
          else if (a.kind === 'fault')
            r.world.inject({ on: a.on, times: 2, with: { kind: 'unknown' } });
          else if (a.kind === 'stick') r.world.stick();
          else if (a.kind === 'restart') {
            await writer.stop();
            writer = r.make();
            writer.start();
          } else if (a.kind === 'lose') r.world.lose('armed');
          else if (a.kind === 'lose-all') {
            // What was asked for since the last pass is in no other place yet.
            await pass(3 * MINUTE);
            r.world.lose('armed and requests');
          } else if ('id' in a) {
            const name = IDS[a.id] as string;
            const run = runs.get(name);
            if (a.kind === 'ask') wait(name, 4 * MINUTE, true);
            else if (a.kind === 'plant') r.world.plant(timer(name));
            else if (run?.waits && a.kind === 'extend-silently') {
              wait(name, 5 * MINUTE, false);
              runs.set(name, { ...(runs.get(name) as Run), asked: run.asked });
            } else if (run?.waits && a.kind === 'answer') {
              r.world.setStatus('flow', name, { ...waiting(0, run.generation), state: 'resumed' });
              runs.set(name, { ...run, waits: false });
            }
          }
        }
        r.world.clearFaults();
        await pass(12 * MINUTE);
        for (const [name, run] of runs) {
          const fires = r.world.fires.filter((f) => f.subject === subject(name, 'fire'));
          for (const f of fires) expect(f.atMs).toBeGreaterThanOrEqual(f.deadlineMs);
          const current = fires.filter((f) => f.generation === run.generation);
          if (run.waits && run.asked) expect(current, name).toHaveLength(1);
        }
        expect(writer.status().timers).toMatchObject({ armed: 0, overdue: 0 });
        expect(writer.status().counts.defects).toBe(0);
        await writer.stop();
      }),
      { numRuns: 60 },
    );
  });
});
