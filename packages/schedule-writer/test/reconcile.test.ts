import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Comparison } from '../src/comparison.ts';
import { RUN, request, subject, timer, waiting } from './support/facts.ts';
import { rig, settle } from './support/rig.ts';

const MINUTE = 60_000;
type Rig = ReturnType<typeof rig>;

const firesOf = (r: Rig, timerId: string): number[] =>
  r.world.fires.filter((f) => f.subject === subject(timerId, 'fire')).map((f) => f.generation);

/** A writer that has armed a timer for each of `inMs`. */
async function armed(inMs: Readonly<Record<string, number>>, run: object = {}): Promise<Rig> {
  const r = rig();
  r.writer.start();
  for (const [id, ms] of Object.entries(inMs)) {
    r.world.setStatus('flow', id, { ...waiting(r.timers.wallMs() + ms), ...run });
    r.world.request(request(id));
  }
  await r.pass(100);
  expect(r.writer.status().counts.armed).toBe(Object.keys(inMs).length);
  return r;
}

it.each([-2, -30])(
  'a writer whose clock is off by %i minutes fires nothing again',
  async (minutes) => {
    const r = await armed({ t1: 5 * MINUTE });
    await r.writer.stop();
    await r.pass(5 * MINUTE + 1_000);
    r.make(minutes * MINUTE).start();
    await r.pass(10 * MINUTE);
    expect(firesOf(r, 't1')).toEqual([1]);
  },
);

it.each([
  ['is overdue', -MINUTE],
  ['falls due meanwhile', 5_000],
])('an arming that is held up fires no timer again that %s', async (_, inMs) => {
  const r = rig();
  r.world.setStatus('flow', 't1', { ...waiting(r.timers.wallMs() + inMs), ...RUN });
  r.world.request(request('t1'));
  r.world.armingTakesMs.push(100_000);
  r.writer.start();
  await r.pass(100);
  r.make().start();
  await r.pass(90_000);
  expect(firesOf(r, 't1')).toEqual([1]);
  await r.pass(5 * MINUTE);
  expect(firesOf(r, 't1')).toEqual([1]);
});

it('the late fire of an older generation does not hide that the current one has fired', async () => {
  const r = await armed({ t1: 5_000 }, RUN);
  r.world.setStatus('flow', 't1', { ...waiting(r.timers.wallMs() + 1_000, 2), ...RUN });
  r.world.request(request('t1', 2));
  await r.pass(2_000);
  r.world.fire(timer('t1'), 1, 0);
  r.world.request(request('t1', 2));
  await r.pass(5 * MINUTE);
  expect(firesOf(r, 't1')).toEqual([2, 1]);
});

describe('what the broker lost is armed again', () => {
  it('at the next pass; it fires once, at its time', async () => {
    const r = await armed({ t1: 5 * MINUTE, t2: 6 * MINUTE });
    const dueMs = r.timers.wallMs() + 5 * MINUTE;
    r.world.lose('armed');
    await r.pass(2 * MINUTE);
    expect(r.writer.status().counts.rearmed).toBe(2);
    expect(r.writer.status().timers).toMatchObject({ armed: 2, overdue: 0 });
    await r.pass(10 * MINUTE);
    expect([firesOf(r, 't1'), firesOf(r, 't2')]).toEqual([[1], [1]]);
    expect(r.world.fires[0]?.atMs).toBeGreaterThanOrEqual(dueMs - 100);
    expect(r.events).toContainEqual({ event: 'timers.rearmed', count: 2 });
  });

  it('within seconds where it has replaced one that was due, whose fire can take it along', async () => {
    const r = await armed({ t1: 20_000 });
    await r.pass(19_800);
    r.world.setStatus('flow', 't1', waiting(r.timers.wallMs() + 2_000, 2));
    r.world.request(request('t1', 2));
    await r.pass(100);
    r.world.lose('armed');
    await r.pass(3_000);
    expect(firesOf(r, 't1')).toEqual([2]);
  });

  it('at the start of the next writer; overdue means now', async () => {
    const r = await armed({ t1: 5 * MINUTE, t2: 60 * MINUTE });
    await r.writer.stop();
    r.world.lose('armed');
    await r.pass(10 * MINUTE);
    const next = r.make();
    next.start();
    await r.pass(100);
    expect(firesOf(r, 't1')).toEqual([1]);
    expect(next.status().counts).toMatchObject({ armed: 0, rearmed: 2 });
  });

  it.each([1_000, MINUTE])('also behind a request that is out for %i ms', async (ackWaitMs) => {
    const r = rig({}, ackWaitMs);
    for (const id of ['t1', 't2']) {
      r.world.setStatus('flow', id, waiting(r.timers.wallMs() + 2_000));
      r.world.request(request(id));
    }
    const dead = await r.world.open();
    if (dead.kind !== 'done') return expect.unreachable();
    void dead.value.requests.pull(2, 1_000, (d) => {
      if (d.facts.subject === request('t2').subject) d.done();
    });
    await r.pass(100);
    r.writer.start();
    await r.pass(10_000);
    expect(firesOf(r, 't2')).toEqual([1]);
    await r.pass(3 * MINUTE);
    expect([firesOf(r, 't1'), firesOf(r, 't2')]).toEqual([[1], [1]]);
  });

  it('also when the requests are gone: the vault remembers what was asked for', async () => {
    const r = await armed({ t1: 30 * MINUTE });
    await r.pass(2 * MINUTE);
    r.world.lose('armed and requests');
    await r.pass(2 * MINUTE);
    expect(r.writer.status().counts.rearmed).toBe(1);
    await r.pass(40 * MINUTE);
    expect(firesOf(r, 't1')).toEqual([1]);
  });

  it('also when the pass before it could not note what was asked for', async () => {
    const r = rig();
    r.world.inject({ on: 'note', times: 1, with: { kind: 'unknown' } });
    r.world.setStatus('flow', 't1', waiting(r.timers.wallMs() + 30 * MINUTE));
    r.world.request(request('t1'));
    r.writer.start();
    await r.pass(2 * MINUTE);
    r.world.lose('armed');
    await r.pass(40 * MINUTE);
    expect(firesOf(r, 't1')).toEqual([1]);
  });

  it('by the generation that waits now, if its request was lost too', async () => {
    const r = await armed({ t1: 10 * MINUTE });
    r.world.setStatus('flow', 't1', waiting(r.timers.wallMs() + 20 * MINUTE, 2));
    await r.pass(12 * MINUTE);
    expect(firesOf(r, 't1')).toEqual([]);
    await r.pass(10 * MINUTE);
    expect(firesOf(r, 't1')).toEqual([2]);
  });
});

describe('what waits, and whose request was never stored', () => {
  it('fires at its time for the run that its checkpoint names', async () => {
    const r = await armed({});
    const dueMs = r.timers.wallMs() + 10 * MINUTE;
    r.world.setStatus('flow', 't1', { ...waiting(dueMs), ...RUN });
    await r.pass(11 * MINUTE);
    expect(firesOf(r, 't1')).toEqual([1]);
    expect(r.world.fires[0]?.atMs).toBe(dueMs);
  });
});

describe('behind a power cut, which ends the session', () => {
  const endSession = (r: Rig): void =>
    r.world.inject({ on: 'pull', times: 1, with: { kind: 'unknown' } });

  it('a young timer of which only the checkpoint is left fires within a minute', async () => {
    const r = await armed({ t1: 10_000 }, RUN);
    r.world.lose('armed and requests');
    endSession(r);
    await r.pass(MINUTE + 15_000);
    expect(firesOf(r, 't1')).toEqual([1]);
  });

  it('a checkpoint is read though it has a sequence that was read before', async () => {
    const r = await armed({ t1: 1_000 }, RUN);
    await r.pass(2_000);
    r.world.setStatus('flow', 't1', { ...waiting(0), state: 'expired' });
    await r.pass(12 * MINUTE); // a younger one is read again anyway
    r.world.loseAll();
    r.world.setStatus('flow', 't2', { ...waiting(r.timers.wallMs()), ...RUN });
    // It has grown past its old end.
    for (let n = 0; n < 9; n++)
      r.world.setStatus('flow', 't1', { ...waiting(0), state: 'expired' });
    endSession(r);
    await r.pass(2 * MINUTE);
    expect(firesOf(r, 't2')).toEqual([1]);
  });

  it('a fire that was known as unanswered comes again, though its sequence stayed used', async () => {
    const r = await armed({ t1: 1_000 }, RUN);
    await r.pass(2 * MINUTE);
    expect(r.writer.status().timers).toMatchObject({ unanswered: 1 });
    r.world.fires.length = 0;
    endSession(r);
    await r.pass(MINUTE);
    expect(firesOf(r, 't1')).toEqual([1]);
  });
});

describe('behind a lost end on a cluster, where the session goes on', () => {
  it.each([1, 2])('a checkpoint is read though %d was read before as a sequence', async (seq) => {
    const r = await armed({});
    const expired = { ...waiting(0), state: 'expired' } as const;
    r.world.setStatus('flow', 't1', expired);
    r.world.request(request('t1')); // stands for any row behind the last checkpoint
    await r.pass(5 * MINUTE);
    r.world.loseAll();
    if (seq === 2) r.world.setStatus('flow', 't1', expired);
    r.world.setStatus('flow', 't2', { ...waiting(r.timers.wallMs()), ...RUN });
    r.world.setStatus('flow', 't3', expired); // it has grown past its old end
    await r.pass(2 * MINUTE);
    expect([firesOf(r, 't2'), r.world.opens]).toEqual([[1], 1]);
  });

  it('what is settled is read no more once it is too old to be lost', async () => {
    const rows = vi.spyOn(Comparison.prototype, 'checkpoint');
    onTestFinished(() => rows.mockRestore());
    const r = await armed({});
    r.world.setStatus('flow', 't1', { ...waiting(0), state: 'expired' });
    await r.pass(12 * MINUTE);
    expect(rows).toHaveBeenCalled();
    rows.mockClear();
    await r.pass(5 * MINUTE);
    expect(rows).not.toHaveBeenCalled();
  });
});

describe('a pass beside a backlog', () => {
  it('leaves to the pump what still waits for it', async () => {
    const r = rig({ takenMax: 1 });
    const ids = Array.from({ length: 20 }, (_, n) => `t${n}`);
    for (const id of ids) {
      r.world.setStatus('flow', id, { ...waiting(r.timers.wallMs() + 30 * MINUTE), ...RUN });
      r.world.request(request(id));
      r.world.armingTakesMs.push(100);
    }
    r.timers.advance(MINUTE);
    r.writer.start();
    await r.pass(10_000);
    expect(r.writer.status().counts).toMatchObject({ armed: ids.length, rearmed: 0 });
  });

  it('is followed by the next within a minute, however long its repairs took', async () => {
    const r = await armed({ t1: 30 * MINUTE });
    r.world.lose('armed');
    r.world.armingTakesMs.push(30_000);
    await r.pass(2 * MINUTE);
    r.world.lose('armed');
    await r.pass(MINUTE);
    expect(r.writer.status().counts.rearmed).toBe(2);
  });
});

describe('what was asked for while no writer ran for more than a day', () => {
  it.each([24, 26])(
    'fires for the run that its checkpoint names, due after %d h',
    async (hours) => {
      const r = rig();
      const dueMs = r.timers.wallMs() + hours * 60 * MINUTE;
      r.world.setStatus('flow', 't1', { ...waiting(dueMs), ...RUN });
      r.world.setStatus('flow', 't2', waiting(dueMs));
      r.timers.advance(25 * 60 * MINUTE);
      r.writer.start();
      await r.pass(2 * MINUTE);
      r.world.lose('armed');
      await r.pass(70 * MINUTE);
      expect(firesOf(r, 't1')).toEqual([1]);
      expect(r.world.fires).toHaveLength(1);
      // Its run never answers, and the fire ages out.
      r.timers.advance(31 * 24 * 60 * MINUTE);
      r.world.fires.length = 0;
      await r.pass(20 * MINUTE);
      expect(r.world.fires).toEqual([]);
    },
  );
});

describe('a restored backup takes a checkpoint back', () => {
  it.each([30, 1])('its timer fires for what it waits for now, %d min ahead', async (laterMin) => {
    const r = await armed({ t1: 5 * MINUTE });
    const before = waiting(r.timers.wallMs() + 5 * MINUTE);
    r.world.setStatus('flow', 't1', waiting(r.timers.wallMs() + laterMin * MINUTE, 2));
    r.world.request(request('t1', 2));
    await r.pass(2 * MINUTE);
    r.world.setStatus('flow', 't1', before);
    await r.pass(40 * MINUTE);
    expect(firesOf(r, 't1')).toEqual(laterMin > 5 ? [1] : [2, 1]);
  });
});

describe('what stands on an armed subject and should not', () => {
  it('a schedule of a settled checkpoint is taken away without being asked', async () => {
    const r = await armed({ t1: 5 * MINUTE });
    r.world.setStatus('flow', 't1', { ...waiting(0), state: 'resumed' });
    await r.pass(10 * MINUTE);
    expect(r.world.fires).toEqual([]);
    expect(r.writer.status()).toMatchObject({ counts: { disarmed: 1 }, timers: { armed: 0 } });
  });

  it('a planted message is replaced within five seconds and counted', async () => {
    const r = await armed({ t1: 30_000 }, RUN);
    for (let i = 0; i < 100; i++) r.world.plant(timer('t1'));
    await r.pass(5_000);
    expect(r.writer.status().counts).toMatchObject({ planted: 1, rearmed: 1 });
    await r.pass(30_000);
    expect(firesOf(r, 't1')).toEqual([1]);
  });

  it.each([RUN, {}])('one planted for another instance arms nothing there (%o)', async (run) => {
    const r = await armed({ t1: 5 * MINUTE }, run);
    r.world.plant({ ...timer('t1'), instanceId: 'b'.repeat(26) });
    r.world.plant({ ...timer('t1'), epoch: '2' });
    r.world.plant(timer('t1'));
    await r.pass(10 * MINUTE);
    expect(r.world.fires.map((f) => f.subject)).toEqual([subject('t1', 'fire')]);
  });

  it('one that nobody heard of is found by the next pass', async () => {
    const r = await armed({ t1: 5 * MINUTE });
    r.world.deaf = true;
    r.world.plant(timer('t1'));
    r.world.plant(timer('nobody'));
    await r.pass(10 * MINUTE);
    expect(firesOf(r, 't1')).toEqual([1]);
    expect(r.writer.status().counts).toMatchObject({ planted: 2, rearmed: 1, disarmed: 1 });
  });
});

it.each([
  ['an epoch that is no text', 'odd', { epoch: { toString: 1 } }],
  ['an instance that is no text', 'odd', { instanceId: { toString: 1 } }],
  ['generation 0', 'odd', { deadlineGeneration: 0 }],
  ['a name that no subject holds', 'x'.repeat(65_480), {}],
  ['a wildcard for a name', '*', {}],
])('a checkpoint with %s is not armed, and fails no pass', async (_, timerId, odd) => {
  const r = await armed({ t1: 5 * MINUTE });
  r.world.setStatus('flow', timerId, { ...waiting(r.timers.wallMs()), ...RUN, ...odd });
  r.world.plant(timer('odd'));
  r.world.lose('armed');
  await r.pass(20 * MINUTE);
  expect(r.world.fires.map((f) => f.subject.slice(0, 200))).toEqual([subject('t1', 'fire')]);
  expect(r.writer.status().counts).toMatchObject({ rearmed: 1 });
});

describe('a flood of planted messages', () => {
  it.each(['nobody', 't2'])('for %s keeps no other timer from being armed again', async (name) => {
    const r = await armed({ t1: 30 * MINUTE, t2: 30 * MINUTE });
    r.world.lose('armed');
    r.world.deaf = true;
    for (let i = 2; i < 20_003; i++) r.world.plant({ ...timer(name), epoch: `${i}` });
    r.world.plant(timer('t1'));
    await r.pass(MINUTE + 1_000);
    const session = await r.world.open();
    if (session.kind !== 'done') return expect.fail('not open');
    for (const id of ['t1', 't2'])
      expect(await session.value.schedules.armed(timer(id))).toMatchObject({ kind: 'schedule' });
    await r.pass(1_000);
    expect(r.writer.status().counts.rearmed).toBe(2);
  });
});

describe('overdue', () => {
  it('a schedule that the broker does not fire is named with its run, and fires', async () => {
    const r = await armed({ t1: 30_000 });
    const dueMs = r.timers.wallMs() + 30_000 - 100;
    r.world.stick();
    await r.pass(2 * MINUTE + 1_000);
    expect(firesOf(r, 't1')).toEqual([1]);
    expect(r.events).toContainEqual({
      event: 'timers.overdue',
      endpoint: 'flow',
      timerId: 't1',
      instanceId: 'a'.repeat(26),
      dueMs,
    });
  });

  it('is not one that has just been written to fire at once', () => {
    const beganMs = 10 * MINUTE;
    const input = { seed: 1, beganMs, judge: () => undefined, seenFires: new Set<number>() };
    const overdueOf = (storedMs: number): number => {
      const c = new Comparison({ ...input, unanswered: () => new Map() });
      c.checkpoint({ endpoint: 'flow', timerId: 't1', status: waiting(1), seq: 1, storedMs: 0 });
      c.armed({ timer: timer('t1'), armed: { generation: 1, deadlineMs: 1 }, seq: 2, storedMs });
      return c.overdueCount;
    };
    expect([overdueOf(beganMs - 100), overdueOf(beganMs - MINUTE)]).toEqual([0, 1]);
  });

  it('is in the status as long as it lasts', async () => {
    const r = await armed({ t1: 30_000 });
    r.world.stick();
    r.world.inject({ on: 'arm', times: 2, with: { kind: 'refused', reason: 'store-full' } });
    await r.pass(MINUTE + 2_000);
    expect(r.writer.status()).toMatchObject({
      timers: { overdue: 1, overdueTimers: [{ timer: { timerId: 't1' } }] },
      notCompared: 'arm: store-full planted',
    });
    await r.pass(3 * MINUTE);
    expect(r.writer.status()).toMatchObject({ timers: { overdue: 0 } });
    expect(firesOf(r, 't1')).toEqual([1]);
  });

  it('fired, and its run does not answer: it is counted and not fired again', async () => {
    const r = await armed({ t1: 30_000 });
    await r.pass(5 * MINUTE);
    expect(firesOf(r, 't1')).toEqual([1]);
    expect(r.writer.status().timers).toMatchObject({ armed: 0, overdue: 0, unanswered: 1 });
    r.world.setStatus('flow', 't1', { ...waiting(0), state: 'expired' });
    await r.pass(2 * MINUTE);
    expect(r.writer.status().timers).toMatchObject({ unanswered: 0 });
  });
});

describe('a fire that is lost before its run has heard it', () => {
  it('is made good', async () => {
    const r = await armed({ t1: 30_000 });
    await r.pass(5 * MINUTE);
    expect(firesOf(r, 't1')).toEqual([1]);
    r.world.fires.length = 0;
    await r.pass(11 * MINUTE);
    expect(firesOf(r, 't1')).toEqual([1]);
  });
});

describe('a fire that the durable of its run has passed over', () => {
  /** Both have fired, and the durable stands between them. */
  async function passedFirst(): Promise<Rig> {
    const r = await armed({ t1: 10_000, t2: 20_000 });
    await r.pass(30_000);
    r.world.passedThroughSeq = r.world.fires[0]?.seq ?? 0;
    return r;
  }

  it('comes again with the next pass, and one that is still to be heard does not', async () => {
    const r = await passedFirst();
    await r.pass(MINUTE);
    expect(r.events).toContainEqual({ event: 'timers.passed-over', count: 1 });
    await r.pass(30 * MINUTE);
    expect([firesOf(r, 't1'), firesOf(r, 't2')]).toEqual([[1, 1], [1]]);
  });

  it('was heard if its checkpoint is settled', async () => {
    const r = await passedFirst();
    r.world.setStatus('flow', 't1', { ...waiting(0), state: 'expired' });
    await r.pass(30 * MINUTE);
    expect(firesOf(r, 't1')).toEqual([1]);
  });

  it('comes with every tenth pass to a run that acknowledges and never settles', async () => {
    const r = await passedFirst();
    r.world.passedThroughSeq = Number.MAX_SAFE_INTEGER;
    await r.pass(25 * MINUTE);
    expect(firesOf(r, 't1')).toHaveLength(4);
  });

  it('is looked for again soon when the durable did not answer', async () => {
    const r = await passedFirst();
    r.world.inject({ on: 'passed', times: 1, with: { kind: 'unknown' } });
    await r.pass(MINUTE);
    expect(firesOf(r, 't1')).toEqual([1, 1]);
  });

  it('counts as unanswered where the credential may not look at the durable, which is told', async () => {
    const r = await passedFirst();
    const denied = { kind: 'refused', reason: 'permission-denied' } as const;
    r.world.inject({ on: 'passed', times: 1_000, with: denied });
    await r.pass(3 * MINUTE);
    expect(r.writer.status().timers).toMatchObject({ unanswered: 2 });
    expect(r.events.filter((e) => e.event === 'timers.not-compared')).toHaveLength(1);
  });

  it('keeps no lost schedule from being armed while its durable is silent', async () => {
    const fired = Array.from({ length: 200 }, (_, i) => [`t${i}`, 10_000]);
    const r = await armed({ ...Object.fromEntries(fired), lost: 60 * MINUTE });
    await r.pass(30_000);
    r.world.inject({ on: 'passed', times: 1_000, with: { kind: 'unknown' } });
    r.world.lose('armed');
    await r.pass(MINUTE);
    expect(r.writer.status().counts.rearmed).toBe(1);
  });
});

describe('fires are counted', () => {
  it('late, duplicate and stale ones apart', async () => {
    const r = await armed({ late: 30_000, twice: 30_000, stale: 30_000, good: 30_000 });
    r.world.setStatus('flow', 'stale', { ...waiting(0), state: 'resumed' });
    const dueMs = r.timers.wallMs() + 30_000 - 100;
    await r.pass(31_000);
    r.world.fire(timer('twice'), 1, dueMs);
    await r.pass(5_000);
    r.world.fire(timer('late'), 1, dueMs);
    r.world.setStatus('flow', 'good', { ...waiting(0), state: 'expired' });
    await r.pass(2 * MINUTE);
    expect(r.writer.status().counts).toMatchObject({
      fires: 6,
      firesLate: 1,
      firesDuplicate: 2,
      firesStale: 1,
    });
  });
});

describe('a reconciliation that fails', () => {
  it('says why, never holds up the pump, and is made up for', async () => {
    const r = rig();
    r.world.inject({
      on: 'walk',
      times: 3,
      with: { kind: 'refused', reason: 'permission-denied' },
    });
    r.writer.start();
    r.world.setStatus('flow', 't1', waiting(r.timers.wallMs() + 1_000));
    r.world.request(request('t1'));
    await r.pass(2_000);
    expect(firesOf(r, 't1')).toEqual([1]);
    expect(r.writer.status()).toMatchObject({
      state: 'serving',
      notCompared: 'requests: permission-denied planted',
      passesFailed: 1,
    });
    await r.pass(10_000);
    expect(r.writer.status().passesFailed).toBe(3);
    await r.pass(MINUTE);
    expect(r.writer.status().notCompared).toBeUndefined();
    expect(r.writer.status().passesFailed).toBe(0);
    expect(r.events.filter((e) => e.event === 'timers.not-compared')).toHaveLength(1);
  });

  it('is followed by the next one within a minute, however long it took', async () => {
    const r = await armed({ t1: 30 * MINUTE, t2: 30 * MINUTE });
    r.world.lose('armed');
    r.world.armingTakesMs.push(20_000);
    r.world.inject({ on: 'arm', times: 1, with: { kind: 'refused', reason: 'store-full' } });
    await r.pass(3 * MINUTE);
    expect(r.writer.status().counts.rearmed).toBe(2);
  });

  it('ends with its session', async () => {
    const r = await armed({ t1: MINUTE });
    await r.writer.stop();
    await settle();
    r.world.plant(timer('t1'));
    await r.pass(5 * MINUTE);
    expect(r.writer.status().counts.planted).toBe(0);
  });
});

describe('checkpoints are read from the first one that may still fire', () => {
  it.each([
    [30, 6],
    [32, undefined],
  ])('due %d days ago: above %s', (days, settledBelow) => {
    const beganMs = 1_700_000_000_000;
    const c = new Comparison({
      seed: 1,
      beganMs,
      judge: () => undefined,
      unanswered: () => new Map(),
      seenFires: new Set(),
    });
    const status = waiting(beganMs - days * 24 * 60 * MINUTE);
    c.checkpoint({ seq: 7, storedMs: 0, endpoint: 'flow', timerId: 't1', status });
    expect(c.settledBelow).toBe(settledBelow);
  });
});
