import { describe, expect, it } from 'vitest';
import { IID, PREFIX, RUN, request, subject, waiting } from './support/facts.ts';
import { rig } from './support/rig.ts';

const MINUTE = 60_000;

describe.each([
  ['instance', { instanceId: 'b'.repeat(26), epoch: '1' }],
  ['epoch', { instanceId: IID, epoch: '2' }],
])('a timer that another %s has asked for since', (_, next) => {
  const ofNext = (verb: string) => `${PREFIX}.ept.flow.${next.instanceId}.${next.epoch}.t1.${verb}`;

  async function first(dueInMs: number, forMs: number) {
    const r = rig();
    r.writer.start();
    await r.pass(100);
    r.world.setStatus('flow', 't1', { ...waiting(r.timers.wallMs() + dueInMs), ...RUN });
    r.world.request(request('t1'));
    await r.pass(forMs);
    return r;
  }

  describe.each([2, 1_025])('in generation %i', (generation) => {
    it.each([
      ['a request', 500, 1_000],
      ['a schedule', 10 * MINUTE, 1_000],
      ['a schedule and a note', 10 * MINUTE, 3 * MINUTE],
      ['a note', 3 * MINUTE, 4 * MINUTE],
    ])('fires for that one alone, where the first has left %s', async (_left, dueInMs, forMs) => {
      const r = await first(dueInMs, forMs);
      const before = r.world.fires.length;
      r.world.setStatus('flow', 't1', {
        ...waiting(r.timers.wallMs() + 15 * MINUTE, generation),
        ...next,
      });
      r.world.request(request('t1', generation, { subject: ofNext('schedule') }));
      await r.pass(3 * MINUTE);
      await r.writer.stop();
      r.make().start(); // it reads all requests again
      await r.pass(20 * MINUTE);
      expect(r.world.fires.slice(before).map((f) => f.subject)).toEqual([ofNext('fire')]);
    });
  });

  it('in the same generation fires for both, whatever is lost: either may be gone', async () => {
    const r = await first(15 * MINUTE, 1_000);
    r.world.request(request('t1', 1, { subject: ofNext('schedule') }));
    await r.pass(3 * MINUTE);
    r.world.lose('armed and requests');
    await r.pass(20 * MINUTE);
    expect(r.world.fires.map((f) => f.subject).sort()).toEqual([
      subject('t1', 'fire'),
      ofNext('fire'),
    ]);
  });
});
