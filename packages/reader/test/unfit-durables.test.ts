import { refused } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { World } from './world.ts';

const LOOK_MS = 4_000;

test.each(['attached', 'away'])(
  'a durable that cannot be made right delays no other, is told once and shown while it lasts: %s',
  async (how) => {
    const w = new World();
    const [bob, carol] = [w.member('bob'), w.member('carol')];
    const ensure = w.handOver.ensureDurable.bind(w.handOver);
    w.handOver.ensureDurable = async (m, before) =>
      m === bob ? refused('rejected', 'deliver_policy new') : ensure(m, before);
    w.handOver.loseDurables();
    w.looksAtDurables = true;
    await w.boot();
    if (how === 'attached') await w.attach(bob);
    await w.attach(carol);
    w.handOver.loseDurables();
    await w.time.advance(LOOK_MS);
    expect(w.reader.status().counters.durables.made).toBe(2);

    await w.time.advance(10 * LOOK_MS);
    expect(w.events).toEqual(['durables-corrected', 'durables-corrected']);
    expect(w.reader.status().unfitDurables).toEqual(['deliver_policy new']);

    w.handOver.ensureDurable = ensure;
    await w.time.advance(LOOK_MS);
    expect(w.reader.status().unfitDurables).toEqual([]);
  },
);
