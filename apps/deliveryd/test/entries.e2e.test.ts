import { fileURLToPath } from 'node:url';
import { runProgram } from '@plane3/testkit';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { NAMES, World } from './world.ts';

const COTAL = fileURLToPath(new URL('../../cotal/bundle/main.js', import.meta.url));

let world: World;
beforeAll(async () => {
  world = await World.start();
  // Command lines take seconds here: what was handed over has to stay so meanwhile.
  await world.daemon({ attemptsMax: 1, ackWaitMs: 60_000, detachGraceMs: 60_000 });
});
afterAll(() => world.stop());

async function cotal(...args: string[]): Promise<{ code: number | null; stdout: string }> {
  const program = runProgram(COTAL, [...args, '--root', world.root], { cwd: world.root });
  const { code } = await program.exit();
  return { code, stdout: program.stdout };
}

test('S23 dead letters and single entries on the command line: looked at, explained, acted on, with exit codes that tell what changed', async () => {
  const poster = await world.foreign(await world.agent('poster'));
  const agent = await world.agent('bob');
  await world.joinAs(agent, 'team');
  const bad = await poster.post('team', 'bad\u001b[2J');
  const slow = await poster.post('team', 'slow');
  const at = await world.foreign(agent);
  const [first] = await at.take(2);
  await first?.term('cannot\u001b[2J read');

  const listed = async () => JSON.parse((await cotal('dead-letters', '--json')).stdout);
  await expect.poll(listed).toMatchObject([{ member: 'local.bob', seq: bad, reason: 'refused' }]);
  const [{ id }] = await listed();
  const show = await cotal('dead-letters', 'show', String(id), '--json');
  expect(JSON.parse(show.stdout)).toMatchObject({ body: { channel: 'team' }, body_base64: null });
  for (const args of [['list'], ['show', String(id)]])
    expect((await cotal('dead-letters', ...args)).stdout).not.toContain('\u001b[2J');

  // Who, where, how large, how old, how often: enough to decide by, without the content.
  const waiting = await cotal('pending', 'bob', '--entries', '--json');
  expect(JSON.parse(waiting.stdout)).toMatchObject([
    { channel: 'team', seq: slow, from: 'local.poster', state: 'handed-over', attempts: 0 },
  ]);
  const would = await cotal('dead-letters', 'drop', '--all', '--dry-run', '--json');
  expect([would.code, JSON.parse(would.stdout)]).toMatchObject([0, [{ id, result: 'would-drop' }]]);

  const why = await cotal('explain', 'bob', 'team', String(slow), '--json');
  const { state, entry } = JSON.parse(why.stdout);
  expect([why.code, state]).toEqual([0, 'handed-over']);
  expect((await cotal('explain', 'bob', 'team', String(bad))).stdout).toMatch(/^dead-lettered/);
  // A pull that waits says that the agent is there.
  const pulled = at.pull(1, 90_000);
  const released = await cotal('release', entry, '--json');
  expect([released.code, JSON.parse(released.stdout).result]).toEqual([0, 'handed-over']);
  expect(await pulled).toMatchObject([{ text: 'slow', redelivered: true }]);

  const retried = await cotal('dead-letters', 'retry', String(id), '999', '--json');
  expect([retried.code, JSON.parse(retried.stdout)]).toMatchObject([
    3,
    [{ id, result: 'retried' }, { result: 'not-found' }],
  ]);
  expect((await cotal('dead-letters', 'drop', '--all')).code).toBe(1);
  expect((await cotal('dead-letters', 'drop')).code).toBe(2);
  expect((await cotal('dead-letters', '--for', 'local.bob')).code).toBe(0);
  expect((await cotal('dead-letters', '--for', 'nobody')).code).toBe(2);
  expect((await cotal('hold', 'nobody')).code).toBe(2);
  expect((await cotal('backup', '/dev/null/x')).code).toBe(9);
  expect((await cotal('release', 'nonsense')).code).not.toBe(0);
});

test('a post that was put aside is shown as it was written, and a dry run does not promise to retry it', async () => {
  const { link } = await world.foreign(await world.agent('odd'));
  const body = '{"n":12345678901234567891,"m":1e999,"m":2}';
  link.publish(`${NAMES.prefix}.chat.local.odd.team`, Buffer.from(body));
  const listed = async () => JSON.parse((await cotal('dead-letters', '--json')).stdout);
  await expect.poll(listed).toMatchObject([{ kind: 'post' }]);
  const id = String((await listed())[0].id);
  expect((await cotal('dead-letters', 'show', id)).stdout).toContain(body);
  const shown = JSON.parse((await cotal('dead-letters', 'show', id, '--json')).stdout);
  expect(shown).toMatchObject({ body: { m: 2 }, body_base64: btoa(body) });
  for (const how of [['--dry-run'], []]) {
    const { code, stdout } = await cotal('dead-letters', 'retry', id, '--json', ...how);
    expect([code, JSON.parse(stdout)]).toMatchObject([1, [{ result: 'no-entry' }]]);
  }
});
