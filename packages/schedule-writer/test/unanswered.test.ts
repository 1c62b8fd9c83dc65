import { done, unknown } from '@plane3/protocol';
import { expect, it } from 'vitest';
import { request, waiting } from './support/facts.ts';
import { rig } from './support/rig.ts';

/** One unanswered call must not put off for long what a session that goes on well would do. */

const MINUTE = 60_000;

it.each([0, 1])(
  'a fire lost with its stream is made good soon; unanswered walks: %d',
  async (n) => {
    const r = rig();
    let created = 'first';
    let failures = 0;
    const open = r.world.open.bind(r.world);
    r.world.open = async () => {
      const o = await open();
      if (o.kind !== 'done') return o;
      const { inventory } = o.value;
      const [fires, checkpoints] = [
        inventory.fires.bind(inventory),
        inventory.checkpoints.bind(inventory),
      ];
      inventory.fires = async (after, since, on) => {
        const same = after?.created === created ? { ...after, created: 'memory' } : undefined;
        const w = await fires(same, since, on);
        return w.kind === 'done' ? done({ ...w.value, created }) : w;
      };
      inventory.checkpoints = async (...a) =>
        failures-- > 0 ? unknown('timeout') : checkpoints(...a);
      return o;
    };
    r.writer.start();
    r.world.setStatus('flow', 't1', waiting(r.timers.wallMs() + 30_000));
    r.world.request(request('t1'));
    await r.pass(100);
    await r.pass(2.5 * MINUTE);
    expect(r.writer.status().timers).toMatchObject({ unanswered: 1 });
    r.world.fires.length = 0;
    created = 'second';
    failures = n;
    let waitedMs = 0;
    for (; r.world.fires.length === 0 && waitedMs < 30 * MINUTE; waitedMs += 5_000)
      await r.pass(5_000);
    expect(waitedMs).toBeLessThanOrEqual(75_000);
  },
);

it.each(['none', 'load', 'save'])(
  'a refusal reaches the shelf; unanswered once: %s',
  async (what) => {
    const r = rig();
    let left = 1;
    const open = r.world.open.bind(r.world);
    r.world.open = async () => {
      const o = await open();
      if (o.kind !== 'done') return o;
      const s = o.value.refusals;
      return done({
        ...o.value,
        refusals: {
          load: async () => (what === 'load' && left-- > 0 ? unknown('timeout') : s.load()),
          save: async (all) => (what === 'save' && left-- > 0 ? unknown('timeout') : s.save(all)),
        },
      });
    };
    r.writer.start();
    await r.pass(MINUTE);
    r.world.setStatus('flow', 't1', waiting(r.timers.wallMs() + 400 * 86_400_000));
    r.world.request(request('t1'));
    await r.pass(100);
    await r.pass(60 * MINUTE);
    expect(r.world.outcomes()).toEqual(['terminated: deadline-beyond-limit']);
    expect(r.world.refused).toHaveLength(1);
  },
);
