import { startNats } from '@plane3/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { openAlice, openTestLink, provision, startDaemon } from './world.ts';

const gap = (channel: string, to: number) => ({ channel, from: to, to, reason: 'evicted' });

test('no loss is acknowledged that the daemon listed in an answer that never came', async () => {
  const broker = await startNats();
  onTestFinished(() => broker.stop());
  const link = await openTestLink(broker, 'world');
  onTestFinished(() => link.close());
  await provision(link);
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
  expect(await alice.list()).toMatchObject({ ok: false });
  answers = true;
  await newer.confirm();
  expect(acknowledged).toEqual([]);

  const older = await nextLoss();
  expect(older).toMatchObject({ to: 50 });
  await older.confirm();
  expect(acknowledged).toContain(100);
});
