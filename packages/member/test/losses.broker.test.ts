import type { Link } from '@plane3/link';
import { startNats } from '@plane3/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { openAlice, openTestLink, provision, startDaemon } from './world.ts';

const gap = (channel: string, to: number) => ({ channel, from: to, to, reason: 'evicted' });

async function provisioned(): Promise<Link> {
  const broker = await startNats();
  onTestFinished(() => broker.stop());
  const link = await openTestLink(broker, 'world');
  onTestFinished(() => link.close());
  await provision(link);
  return link;
}

test.each(['in an answer that never came', 'to another process'])(
  'no loss is acknowledged that the daemon listed %s',
  async (how) => {
    const link = await provisioned();
    const gaps = [gap('team', 100)];
    const acknowledged: number[] = [];
    let answers = true;
    await startDaemon(link, {
      handlers: {
        list: async () =>
          answers
            ? { ok: true, data: { memberships: [], gaps, channels: [] } }
            : new Promise<never>(() => {}),
        'ack-gaps': async (_, { upTo }) => {
          acknowledged.push(upTo);
          return { ok: true, data: {} };
        },
      },
    });
    const alice = await openAlice(link);
    onTestFinished(() => alice.close());
    const nextLoss = async () => {
      const { notices } = await alice.receive({ waitMs: 20_000 });
      return notices.find((n) => n.reason === 'lost') ?? expect.fail('no loss is told');
    };
    await alice.list();
    const newer = await nextLoss();

    answers = false;
    gaps.push(gap('ops', 50));
    const sinceMs = performance.now();
    if (how === 'to another process')
      await expect.poll(() => performance.now() - sinceMs).toBeGreaterThan(300); // its own list ages
    else expect(await alice.list()).toMatchObject({ ok: false });
    answers = true;
    await newer.confirm();
    expect(acknowledged).toEqual([]);

    const older = await nextLoss();
    expect(older).toMatchObject({ to: 50 });
    await older.confirm();
    expect(acknowledged).toContain(100);
  },
);

const UNAVAILABLE = {
  ok: false,
  code: 'unavailable',
  message: 'x',
  outcome: 'not-executed',
} as const;

test('a loss that was announced and could not be listed is not "no mail"', async () => {
  const link = await provisioned();
  let gaps = 1;
  await startDaemon(link, {
    handlers: {
      attach: async (_, { mode, window }) => ({
        ok: true,
        data: { mode, window, renewMs: 2_000, handedOver: 0, gaps },
      }),
      list: async () => UNAVAILABLE,
    },
  });
  const alice = await openAlice(link, { handOver: 'dlv' });
  onTestFinished(() => alice.close());
  expect(await alice.receive()).toMatchObject({ mail: 'unknown' });
  gaps = 0;
  await expect.poll(() => alice.receive()).toMatchObject({ mail: 'answered' });
});

test('a lost membership is noticed soon after a reconnect though the first look finds no daemon', async () => {
  const link = await provisioned();
  const first = await startDaemon(link);
  // A look that is due soon comes after 3.6 s, a regular one after 36 s: later than a poll waits.
  const alice = await openAlice(link, { random: () => 0.94, handOver: 'dlv' });
  onTestFinished(() => alice.close());
  expect(await alice.join('team')).toMatchObject({ durable: true });
  await first.server.stop();
  const channels = [{ channel: 'team', class: 'durable', frontier: 0 } as const];
  let lists = 0;
  const second = await startDaemon(link, {
    handlers: {
      list: async () =>
        ++lists === 1 ? UNAVAILABLE : { ok: true, data: { memberships: [], gaps: [], channels } },
    },
  });
  await link.nc.reconnect();
  await expect.poll(() => second.joins).toHaveLength(1);
});

test('what the daemon has taken is not acknowledged again with each later confirm', async () => {
  const link = await provisioned();
  const gaps = [1, 2].flatMap((to) => ['a', 'b', 'c'].map((channel) => gap(channel, to)));
  const acknowledged: number[] = [];
  await startDaemon(link, {
    handlers: {
      list: async () => ({ ok: true, data: { memberships: [], gaps, channels: [] } }),
      'ack-gaps': async (_, { upTo }) => {
        acknowledged.push(upTo);
        return { ok: true, data: {} };
      },
    },
  });
  const alice = await openAlice(link, { handOver: 'dlv' });
  onTestFinished(() => alice.close());
  await alice.list();
  for (const n of (await alice.receive()).notices) if (n.reason === 'lost') await n.confirm();
  expect(acknowledged).toEqual([1, 2]);
});
