import { openMember } from '@plane3/member';
import { startNats } from '@plane3/testkit';
import { expect, test } from 'vitest';
import { ALICE, NAMES, openTestLink, startDaemon } from './world.ts';

const { prefix } = NAMES;

/**
 * Everybody is one user, who may subscribe to the rails, to inboxes and to these channels, and may
 * not publish what is denied.
 */
const config = (channels: readonly string[], deny: readonly string[] = []): string => {
  const rails = [`${prefix}.ep.>`, '*.*.*'];
  const subscribe = [...rails, ...channels.map((c) => `${prefix}.chat.*.*.${c}`)];
  return `
  authorization { users = [
    { user: all, password: x, permissions: {
      subscribe: ${JSON.stringify(subscribe)}, publish: { deny: ${JSON.stringify(deny)} }
    } }
  ] }
  no_auth_user: all
`;
};

test('a subscription that the broker refuses, at once or late, leaves no membership behind', async () => {
  const broker = await startNats({ config: config(['team']) });
  const agentLink = await openTestLink(broker, 'agent');
  const daemonLink = await openTestLink(broker, 'daemon');
  const daemon = await startDaemon(daemonLink, {
    handlers: {
      list: () =>
        Promise.resolve({
          ok: true,
          data: {
            memberships: [],
            gaps: [],
            channels: ['team', 'secret'].map((channel) => ({
              channel,
              class: 'durable' as const,
              frontier: 7,
            })),
          },
        }),
    },
  });
  const alice = await openMember({
    space: 'main',
    lifecycle: ALICE,
    link: agentLink,
    presence: false,
  });
  const refused = await alice.join('secret');
  expect(refused).toMatchObject({ live: false, durable: false });
  expect(refused.reason).toBe(`permission-denied: permission denied: ${prefix}.chat.*.*.secret`);
  expect(daemon.joins).toEqual([]);

  expect(await alice.join('team')).toMatchObject({ durable: true });
  await broker.reload(config([]));
  await expect.poll(() => daemon.leaves).toEqual([{ channel: 'team', generation: 3 }]);
  expect(alice.state().channels.find((c) => c.channel === 'team')).toMatchObject({
    live: false,
    durable: false,
    reason: `permission-denied: permission denied: ${prefix}.chat.*.*.team`,
  });
  await alice.close();
  await agentLink.close();
  await daemonLink.close();
  await broker.stop();
});

test('S31 a join whose request the broker refuses says so at once, and not at its deadline', async () => {
  const joins = ['one.delivery', 'inst.delivery.*'].map((rail) => `${prefix}.ep.${rail}.join.>`);
  const broker = await startNats({ config: config(['team'], joins) });
  const link = await openTestLink(broker, 'everybody');
  const daemon = await startDaemon(link);
  const alice = await openMember({ space: 'main', lifecycle: ALICE, link, presence: false });
  const fromMs = performance.now();
  const report = await alice.join('team');
  expect(performance.now() - fromMs).toBeLessThan(8_000); // which is 10 s away
  expect(report).toMatchObject({ live: true, durable: false });
  expect(report.reason).toMatch(
    /^permission-denied: permission denied: cotal\.main\.ep\.one\.delivery\.join\.local\.alice\./,
  );
  expect(daemon.joins).toEqual([]);
  await alice.close();
  await link.close();
  await broker.stop();
});
