import { refused } from '@plane3/protocol';
import { expect, test, vi } from 'vitest';
import type { ArmOrder } from '../src/model.ts';
import type { Session } from '../src/ports.ts';
import { IID, PREFIX, RUN, request, subject, waiting } from './support/facts.ts';
import { rig } from './support/rig.ts';

const [MINUTE_MS, DAY_MS] = [60_000, 86_400_000];

/** `meddle` is called before each arming, and may answer in the broker's place. */
function beforeArming(
  { world }: ReturnType<typeof rig>,
  meddle: (order: ArmOrder) => ReturnType<Session['schedules']['arm']> | undefined,
): void {
  const open = world.open.bind(world);
  vi.spyOn(world, 'open').mockImplementation(async (...of) => {
    const o = await open(...of);
    if (o.kind !== 'done') return o;
    const { schedules } = o.value;
    const arm = schedules.arm.bind(schedules);
    schedules.arm = (order) => meddle(order) ?? arm(order);
    return o;
  });
}

/** As many requests as end a session if they meet an outage. */
async function askOften(r: ReturnType<typeof rig>): Promise<void> {
  r.writer.start();
  await r.pass(1_000);
  for (let i = 0; i < 32; i++) {
    r.world.setStatus('eve', `e${i}`, waiting(r.timers.wallMs() + DAY_MS));
    r.world.request(request(`e${i}`, 1, { subject: `${PREFIX}.ept.eve.${IID}.1.e${i}.schedule` }));
  }
  await r.pass(10_000);
}

test('timers that are planted over faster than they can be armed end no session for others', async () => {
  const r = rig();
  beforeArming(r, ({ timer }) => void r.world.plant(timer));
  await askOften(r);
  expect(r.writer.status().counts.retried).toBeGreaterThan(32);
  expect([r.world.opens, r.writer.status().state]).toEqual([1, 'serving']);
  await r.writer.stop();
});

test('nor do they use up the patience for a request that comes before its checkpoint', async () => {
  const r = rig();
  beforeArming(r, ({ timer }) => (timer.timerId === 't1' ? undefined : void r.world.plant(timer)));
  r.writer.start();
  for (let i = 0; i < 1_000; i++) {
    r.world.setStatus('flow', `x${i}`, waiting(r.timers.wallMs() + DAY_MS));
    r.world.request(request(`x${i}`));
  }
  await r.pass(2_000);
  r.world.request(request('t1'));
  await r.pass(500);
  expect(r.writer.status().counts.refused['no-checkpoint']).toBeFalsy();
  await r.writer.stop();
});

test('a pass that could not arm such a timer says so', async () => {
  const r = rig();
  beforeArming(r, ({ timer }) => void r.world.plant(timer));
  r.world.setStatus('flow', 't1', { ...waiting(r.timers.wallMs() + DAY_MS), ...RUN });
  await r.pass(MINUTE_MS);
  r.writer.start();
  await r.pass(1_000);
  expect(r.events).toContainEqual({ event: 'timers.not-compared', why: expect.any(String) });
  await r.writer.stop();
});

/** The checkpoints of `eve` go round so many deadlines, one step at each arming, and each was armed before. */
function goRound(r: ReturnType<typeof rig>, deadlines: number): void {
  const firstMs = r.timers.wallMs() + DAY_MS;
  const steps = new Map<string, number>();
  beforeArming(r, ({ timer: { endpoint, timerId }, isRepair }) => {
    if (endpoint !== 'eve') return undefined;
    const step = (steps.get(timerId) ?? 0) + 1;
    steps.set(timerId, step);
    r.world.setStatus(endpoint, timerId, { ...waiting(firstMs + (step % deadlines)), ...RUN });
    return isRepair ? undefined : Promise.resolve(refused('armed-before'));
  });
}

test.each([2, 30])('nor do checkpoints that go round %i deadlines end it', async (deadlines) => {
  const r = rig();
  goRound(r, deadlines);
  await askOften(r);
  expect([r.world.opens, r.writer.status().state]).toEqual([1, 'serving']);
  await r.writer.stop();
});

test('nor do those end a pass before it has found the lost timer of another', async () => {
  const r = rig();
  const status = { ...waiting(r.timers.wallMs() + DAY_MS), ...RUN };
  goRound(r, 30);
  for (let i = 0; i < 64; i++) r.world.setStatus('eve', `e${i}`, status);
  r.world.setStatus('flow', 't1', status);
  await r.pass(MINUTE_MS);
  r.writer.start();
  await r.pass(1_000);
  expect(r.writer.status().counts.rearmed).toBe(1);
  await r.writer.stop();
});

test('one request that comes many times at once meets one outage', async () => {
  const r = rig();
  beforeArming(r, async () => refused('wrong-sequence', '7'));
  r.world.setStatus('flow', 't1', waiting(r.timers.wallMs() + DAY_MS));
  for (let i = 0; i < 32; i++) r.world.request(request('t1'));
  r.writer.start();
  await r.pass(10_000);
  expect(r.writer.status().counts.retried).toBeGreaterThan(32);
  expect([r.world.opens, r.writer.status().state]).toEqual([1, 'serving']);
  await r.writer.stop();
});

test('armings that are refused although nobody else writes end the session', async () => {
  const r = rig();
  beforeArming(r, async () => refused('wrong-sequence', '7'));
  await askOften(r);
  expect(r.world.opens).toBeGreaterThan(1);
  await r.writer.stop();
});

test.each([
  ['its note', 3 * MINUTE_MS],
  ['its request', 1_000],
])(
  'an endpoint with more timers that never fit than a pass looks at hides no lost one of another, known by %s',
  async (_, lostAfterMs) => {
    const r = rig();
    const never = { ...waiting(r.timers.wallMs() + 400 * DAY_MS), ...RUN };
    for (let i = 0; i <= 20_000; i++) r.world.setStatus('eve', `e${i}`, never);
    const run = async (ms: number): Promise<void> => {
      for (let left = ms; left > 0; left -= 10_000) await r.pass(Math.min(left, 10_000));
    };
    r.writer.start();
    await run(2 * MINUTE_MS);
    r.world.setStatus('flow', 't1', waiting(r.timers.wallMs() + 4 * MINUTE_MS));
    r.world.request(request('t1'));
    await run(lostAfterMs);
    r.world.lose('armed');
    await run(8 * MINUTE_MS - lostAfterMs);
    expect(r.world.fires.map((f) => f.subject)).toEqual([subject('t1', 'fire')]);
    await r.writer.stop();
  },
);

test('nor does it by the notes that they need: the first pass finds it', async () => {
  const r = rig();
  const nowMs = r.timers.wallMs();
  for (let i = 0; i <= 20_000; i++)
    r.world.setStatus('eve', `e${i}`, { ...waiting(nowMs + 400 * DAY_MS), ...RUN });
  r.world.setStatus('flow', 't1', { ...waiting(nowMs + DAY_MS), ...RUN });
  await r.pass(MINUTE_MS);
  r.writer.start();
  while (r.writer.status().timers === undefined) await r.pass(500);
  expect(r.writer.status().counts.rearmed).toBe(1);
  await r.writer.stop();
});

test('requests for many generations of one timer that come together read its checkpoint once', async () => {
  const r = rig();
  const opens = vi.spyOn(r.world, 'open');
  r.writer.start();
  await r.pass(1_000);
  const session: Session = opens.mock.settledResults[0]?.value.value;
  const reads = vi.spyOn(session.checkpoints, 'status');
  r.world.setStatus('flow', 't1', waiting(r.timers.wallMs() + DAY_MS, 100));
  for (let generation = 1; generation <= 32; generation++)
    r.world.request(request('t1', generation));
  await r.pass(1_000);
  expect([r.writer.status().counts.stale, reads.mock.calls.length]).toEqual([32, 1]);
  await r.writer.stop();
});
