import { Publisher } from '@plane3/link';
import { DECIDE_LIMITS, decide, judge, type ScheduleWriter } from '@plane3/schedule-writer';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  SOON_AGAIN,
  sessionsOf,
  startSpace,
  type TestSpace,
  writerGrants,
  writerOn,
} from './support/broker.ts';
import { body, subject, waiting } from './support/facts.ts';

let space: TestSpace;
let writers: ScheduleWriter[];
beforeEach(async () => {
  space = await startSpace();
  writers = [];
});
afterEach(async () => {
  for (const w of writers) await w.stop();
  await space.stop();
});

function start(...o: Parameters<typeof writerOn> extends [unknown, ...infer R] ? R : never) {
  const w = writerOn(space, ...o);
  writers.push(w);
  w.start();
  return w;
}

const ask = async (timerId: string, generation = 1, b = body(timerId, generation)) => {
  await space.agent.nc.request(subject(timerId), b, { timeout: 5_000 });
};
const serving = (w: ScheduleWriter) => expect.poll(() => w.status().state).toBe('serving');
/** Ahead of its time, after it, or by a reconciliation: on a slow machine any of them is first. */
const armedBy = (w: ScheduleWriter): number => {
  const { armed, firedNow, rearmed } = w.status().counts;
  return armed + firedNow + rearmed;
};
const firesOf = async (timerId: string) =>
  (await space.fires()).filter((f) => f.subject === subject(timerId, 'fire'));

describe('from request to fire', () => {
  it('a request fires at the time of its checkpoint, self-contained, from the broker', async () => {
    await space.makeStreams();
    const w = start();
    const deadline = Date.now() + 700;
    await space.setStatus('t1', waiting(deadline, 3));
    await ask('t1', 3, body('t1', 3, { deadline: 5 }));
    await expect.poll(() => firesOf('t1')).toHaveLength(1);
    const [fire] = await firesOf('t1');
    expect(fire?.body).toEqual({ v: 1, timerId: 't1', generation: 3, deadline });
    expect(fire?.headers).toContain(`Nats-Scheduler: ${subject('t1', 'armed')}`);
    expect(fire?.atMs).toBeGreaterThanOrEqual(deadline);
    expect(w.status().counts.received).toBe(1);
    expect(armedBy(w)).toBe(1);
  });

  it('the same request twice arms once; after the fire it does not fire again', async () => {
    await space.makeStreams();
    const w = start();
    await serving(w); // so that it is armed ahead of its time
    await space.setStatus('t1', waiting(Date.now() + 2_000));
    await Promise.all([ask('t1'), ask('t1')]);
    await expect.poll(() => firesOf('t1')).toHaveLength(1);
    await ask('t1');
    await expect.poll(() => w.status().counts.alreadyFired).toBe(1);
    expect(w.status().counts).toMatchObject({ armed: 1, alreadyArmed: 1 });
    expect(await firesOf('t1')).toHaveLength(1);
  });

  it('a lower generation is discarded and the extended time holds', async () => {
    await space.makeStreams();
    const w = start();
    await serving(w);
    await space.setStatus('t1', waiting(Date.now() + 60_000, 1));
    await ask('t1', 1);
    await expect.poll(() => w.status().counts.armed).toBe(1);
    await space.setStatus('t1', waiting(Date.now() + 2_000, 2));
    await ask('t1', 2);
    await ask('t1', 1);
    await expect.poll(() => firesOf('t1')).toHaveLength(1);
    expect((await firesOf('t1'))[0]?.body).toMatchObject({ generation: 2 });
    await expect.poll(() => w.status().counts).toMatchObject({ armed: 2, stale: 1 });
  });

  it('a settled checkpoint is not armed, and what was armed for it goes away', async () => {
    await space.makeStreams();
    const w = start();
    await space.setStatus('t1', { ...waiting(Date.now() + 300), state: 'expired' });
    await ask('t1');
    await space.setStatus('t2', waiting(Date.now() + 60_000));
    await ask('t2');
    await expect
      .poll(() => w.status().counts)
      .toMatchObject({
        settled: 1,
        armed: 1,
      });
    await space.setStatus('t2', { ...waiting(Date.now() + 60_000), state: 'resumed' });
    await ask('t2');
    await expect.poll(() => w.status().counts.settled).toBe(2);
    const left = async () =>
      (await space.api('s', `STREAM.INFO.${space.names.streams.timers}`))['state'];
    await expect.poll(left).toMatchObject({ messages: 0 });
  });

  it('what was due while nobody was there fires at once', async () => {
    await space.makeStreams();
    await space.setStatus('t1', waiting(Date.now() - 3_600_000));
    await ask('t1');
    const w = start();
    await expect.poll(() => firesOf('t1')).toHaveLength(1);
    expect(armedBy(w)).toBe(1);
  });
});

describe('what agents may try', () => {
  it('bad bodies, ids, headers and forged broker answers are terminated; the next one fires', async () => {
    await space.makeStreams();
    const w = start();
    await serving(w);
    await ask('t1', 1, new TextEncoder().encode('{'));
    await ask('t1', 1, body('t2'));
    const { nc } = space.agent;
    const publisher = new Publisher(space.agent);
    const rollup = [['Nats-Schedule-Rollup', 'sub']] as const;
    expect((await publisher.publish(subject('t1'), body('t1'), rollup)).kind).toBe('done');
    publisher.close();
    // The broker’s own acknowledgement of another publish, stored as a timer request.
    nc.publish(subject('t1'), body('t1'), { reply: subject('t1', 'schedule') });
    await space.setStatus('t9', waiting(Date.now() + 300));
    await ask('t9');
    await expect.poll(() => firesOf('t9')).toHaveLength(1);
    await expect
      .poll(() => w.status().counts.refused)
      .toMatchObject({ body: 2, 'timer-id': 1, 'schedule-header': 1 });
    expect(await firesOf('t1')).toEqual([]);
    const durable = `CONSUMER.INFO.${space.names.streams.timerRequests}.${space.names.durables.timers}`;
    // The valid request without a checkpoint is still being looked at; the bad ones are gone.
    await expect
      .poll(async () => (await space.api('s', durable))['num_ack_pending'])
      .toBeLessThanOrEqual(1);
  });

  it('headers that no client can read are refused with the request, and hold up no other', async () => {
    await space.makeStreams();
    await space.setStatus('t1', waiting(Date.now() + 300));
    const headers = { encode: () => new TextEncoder().encode('NATS/1.0\r\na b: x\r\n\r\n') };
    space.agent.nc.publish(subject('t1'), body('t1'), { headers: headers as never });
    for (let i = 0; i < 130; i++) await ask('t1'); // more than one pull takes
    const w = start();
    await expect.poll(() => firesOf('t1')).toHaveLength(1);
    const durable = `CONSUMER.INFO.${space.names.streams.timerRequests}.${space.names.durables.timers}`;
    await expect.poll(async () => (await space.api('s', durable))['num_ack_pending']).toBe(0);
    expect(w.status().counts.refused).toMatchObject({ body: 1 });
  });

  it('a message planted on an armed subject is replaced when the timer is asked for again', async () => {
    await space.makeStreams();
    const w = start();
    await serving(w);
    await space.setStatus('t1', waiting(Date.now() + 3_000));
    await ask('t1');
    await expect.poll(() => w.status().counts.armed).toBe(1);
    await space.agent.nc.request(subject('t1', 'armed'), 'planted', { timeout: 5_000 });
    await ask('t1');
    await expect.poll(() => firesOf('t1')).toHaveLength(1);
  });
});

describe('rights', () => {
  it('needs nothing beside its grants: the broker refuses none of what it does', async () => {
    await space.makeStreams();
    const w = start();
    await space.setStatus('t1', waiting(Date.now() + 300));
    await ask('t1');
    await expect.poll(() => firesOf('t1')).toHaveLength(1);
    await space.setStatus('t1', { ...waiting(0), state: 'expired' });
    await ask('t1');
    await expect.poll(() => w.status().counts.settled).toBe(1);
    expect(space.nats.violations()).toEqual([]);
  });

  it.each(['$JS.API.STREAM.INFO.EPT_main', '$JS.API.CONSUMER.MSG.NEXT', '.armed'])(
    'without the right on %s it is unavailable and says which right',
    async (missing) => {
      await space.stop();
      const all = writerGrants(space.names);
      space = await startSpace({ ...all, space: all.space.filter((g) => !g.includes(missing)) });
      await space.makeStreams();
      await space.setStatus('t1', waiting(Date.now() + 60_000));
      await ask('t1');
      const w = start();
      await expect.poll(() => w.status().state).toBe('unavailable');
      expect(w.status().why).toContain('permission-denied');
      expect(w.status().why).toContain(missing);
    },
  );
});

describe('faults', () => {
  it('S119 killed between arming and confirming: the request comes again, one arming', async () => {
    await space.makeStreams();
    await space.setStatus('t1', waiting(Date.now() + 4_000));
    await ask('t1');
    // The first life arms and never answers, as if it had been killed there.
    const opened = await sessionsOf(space, SOON_AGAIN).open();
    if (opened.kind !== 'done') return expect.fail(JSON.stringify(opened));
    const session = opened.value;
    await session.requests.pull(1, 5_000, () => {});
    const judged = judge(space.names.prefix, {
      subject: subject('t1'),
      headerNames: [],
      body: body('t1'),
    });
    if (judged.kind !== 'request') return expect.fail(judged.reason);
    const decision = decide({
      judged,
      checkpoint: await session.checkpoints.status('flow', 't1'),
      armed: await session.schedules.armed(judged.timer),
      fired: { kind: 'none' },
      isLastLook: false,
      nowMs: Date.now(),
      limits: DECIDE_LIMITS,
    });
    if (decision.kind !== 'arm') return expect.fail(decision.kind);
    const stored = await session.schedules.arm(decision.order);
    await session.close();

    const next = start({}, SOON_AGAIN);
    await expect.poll(() => next.status().counts.alreadyArmed).toBeGreaterThan(0);
    expect(next.status().counts.armed).toBe(0);
    const armed = await space.api('s', `STREAM.MSG.GET.${space.names.streams.timers}`, {
      last_by_subj: subject('t1', 'armed'),
    });
    expect(stored).toMatchObject({
      kind: 'done',
      value: (armed['message'] as { seq: number }).seq,
    });
    await expect.poll(() => firesOf('t1')).toHaveLength(1);
    expect((await firesOf('t1'))[0]?.body).toEqual(decision.order.body);
  });

  it('a missing stream shows as unavailable, is retried, and heals without the host', async () => {
    const w = start();
    await expect
      .poll(() => w.status())
      .toMatchObject({ state: 'unavailable', why: 'stream-missing: EPT_REQ_main' });
    await space.makeStreams();
    await serving(w);
    await space.setStatus('t1', waiting(Date.now() + 300));
    await ask('t1');
    await expect.poll(() => firesOf('t1')).toHaveLength(1);
  });

  it.each([
    [
      'schedules off',
      { allow_msg_schedules: false, allow_rollup_hdrs: false },
      'schedules are off',
    ],
    ['no armed subject', { subjects: ['cotal.main.ept.*.*.*.*.fire'] }, 'does not take'],
    ['a short age', { max_age: 3_600e9 }, 'max_age'],
    ['no disk', { storage: 'memory' }, 'storage'],
  ])('a timer stream with %s is named', async (_, timers, why) => {
    await space.makeStreams({ timers });
    const w = start();
    await expect.poll(() => w.status().state).toBe('unavailable');
    expect(w.status().why).toContain('stream-mismatch: EPT_main');
    expect(w.status().why).toContain(why);
  });

  it('a request stream that one author could clear is named', async () => {
    await space.makeStreams();
    const name = space.names.streams.timerRequests;
    const subjects = ['cotal.main.ept.*.*.*.*.schedule'];
    await space.api('s', `STREAM.UPDATE.${name}`, { name, subjects, allow_rollup_hdrs: true });
    const w = start();
    await expect.poll(() => w.status().why).toContain('roll-ups must be off');
  });

  it('a durable deleted under it is made again', async () => {
    await space.makeStreams();
    const w = start();
    await serving(w);
    const { streams, durables } = space.names;
    await space.api('s', `CONSUMER.DELETE.${streams.timerRequests}.${durables.timers}`);
    await space.setStatus('t1', waiting(Date.now() + 2_000));
    await ask('t1');
    await expect.poll(() => firesOf('t1')).toHaveLength(1);
  });

  it('a broker that was killed: all that was armed or asked fires, each once', async () => {
    await space.makeStreams();
    const w = start({}, SOON_AGAIN);
    await serving(w);
    const ids = Array.from({ length: 20 }, (_, i) => `t${i}`);
    for (const id of ids) await space.setStatus(id, waiting(Date.now() + 5_000));
    for (const id of ids.slice(0, 10)) await ask(id);
    await expect.poll(() => armedBy(w)).toBe(10);
    await space.nats.restart();
    await expect.poll(() => space.agent.connected).toBe(true);
    for (const id of ids.slice(10))
      await expect
        .poll(() =>
          ask(id).then(
            () => true,
            () => false,
          ),
        )
        .toBe(true);
    await expect.poll(async () => (await space.fires()).length).toBe(20);
    await serving(w);
    expect(new Set((await space.fires()).map((f) => f.subject)).size).toBe(20);
  });
});

it('a durable that somebody has paused ends the session, and no other begins', async () => {
  await space.makeStreams();
  const opened = await sessionsOf(space, {}).open();
  if (opened.kind !== 'done') return expect.fail(JSON.stringify(opened));
  const { streams, durables } = space.names;
  const pause = `CONSUMER.PAUSE.${streams.timerRequests}.${durables.timers}`;
  await space.api('s', pause, { pause_until: '2100-01-01T00:00:00Z' });
  const refusal = { kind: 'refused', detail: expect.stringContaining('paused') };
  await expect.poll(() => opened.value.requests.pull(1, 10, () => {})).toMatchObject(refusal);
  await opened.value.close();
  expect(await sessionsOf(space, {}).open()).toMatchObject(refusal);
});
