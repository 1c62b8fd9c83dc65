import { type StepAside, WorkQueue } from '@plane3/endpoint';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';

const LIMITS = { runningMax: 3, waitingMax: 4, perCallerMax: 3, asideMax: 2 };

interface Job {
  readonly caller: string;
  readonly ok: () => void;
  readonly fail: (e: Error) => void;
  readonly stepAside: StepAside;
}

test('the queue never exceeds its bounds, starts in order, and loses no place whatever the jobs do', async () => {
  const acts = fc.array(
    fc.oneof(
      fc.record({ act: fc.constant('offer' as const), caller: fc.constantFrom('a', 'b', 'c') }),
      fc.record({ act: fc.constant('end' as const), nth: fc.nat(5), fails: fc.boolean() }),
      fc.record({ act: fc.constant('step-aside' as const), nth: fc.nat(5) }),
      fc.record({ act: fc.constant('come-back' as const), nth: fc.nat(5) }),
    ),
    { maxLength: 40 },
  );
  await fc.assert(
    fc.property(acts, async (list) => {
      const queue = new WorkQueue(LIMITS);
      const running: Job[] = [];
      const aside: (Job & { comeBack: () => void })[] = [];
      const held = new Map<string, number>();
      const started: number[] = [];
      const change = (caller: string, by: number) => held.set(caller, (held.get(caller) ?? 0) + by);
      let n = 0;
      for (const a of list) {
        if (a.act === 'offer') {
          const mine = n++;
          const full = queue.running >= LIMITS.runningMax && queue.waiting >= LIMITS.waitingMax;
          const own = (held.get(a.caller) ?? 0) >= LIMITS.perCallerMax;
          const taken = queue.offer(
            a.caller,
            (stepAside) =>
              new Promise<void>((ok, fail) => {
                started.push(mine);
                running.push({ caller: a.caller, ok, fail, stepAside });
              }),
          );
          expect(taken).toBe(!full && !own);
          if (taken) change(a.caller, 1);
        } else if (a.act === 'step-aside') {
          const [job] = running.splice(a.nth % Math.max(1, running.length), 1);
          if (job === undefined) continue;
          const isFull = aside.length >= LIMITS.asideMax;
          void job.stepAside(new Promise<void>((comeBack) => aside.push({ ...job, comeBack })));
          if (isFull) running.push(aside.pop() as Job);
        } else if (a.act === 'come-back') {
          const [job] = aside.splice(a.nth % Math.max(1, aside.length), 1);
          if (job === undefined) continue;
          job.comeBack();
          running.push(job);
          await new Promise((ok) => setImmediate(ok));
        } else {
          const [job] = running.splice(a.nth % Math.max(1, running.length), 1);
          if (job === undefined) continue;
          if (a.fails) job.fail(new Error('job'));
          else job.ok();
          change(job.caller, -1);
          await new Promise((ok) => setImmediate(ok));
        }
        expect(queue.running).toBe(running.length);
        expect(queue.running).toBeLessThanOrEqual(LIMITS.runningMax + LIMITS.asideMax);
        expect(queue.waiting).toBeLessThanOrEqual(LIMITS.waitingMax);
      }
      expect(started).toEqual([...started].sort((x, y) => x - y));
      const drained = queue.drain();
      for (const job of aside) job.comeBack();
      for (const job of [...running, ...aside]) job.ok();
      await drained;
      expect(queue).toMatchObject({ running: 0, waiting: 0 });
      expect(queue.offer('a', () => Promise.resolve())).toBe(true);
    }),
    { numRuns: 100 },
  );
});

test('a handler gives up one place at most, however often it steps aside and whether it waits or not', async () => {
  const queue = new WorkQueue({ ...LIMITS, runningMax: 1 });
  const never = new Promise<void>(() => {});
  let later: StepAside | undefined;
  queue.offer('a', async (stepAside) => {
    void stepAside(never);
    void stepAside(never);
    later = stepAside;
  });
  await new Promise((ok) => setImmediate(ok));
  void later?.(never);
  for (let i = 0; i < 3; i++) queue.offer('b', () => never);
  expect(queue).toMatchObject({ running: 1, waiting: 2 });
});
