import { fileURLToPath } from 'node:url';
import { JetStreamApi } from '@plane3/link';
import {
  chatFilter,
  directDurable,
  handOverDurable,
  handOverSubject,
  roleDurable,
} from '@plane3/protocol';
import { runProgram } from '@plane3/testkit';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { RunningDaemon } from './running-daemon.ts';
import { must, NAMES, World } from './world.ts';

const COTAL = fileURLToPath(new URL('../../cotal/bundle/main.js', import.meta.url));

let world: World;
let daemon: RunningDaemon;
beforeAll(async () => {
  world = await World.start();
});
afterAll(() => world.stop());

async function cotal(...args: string[]): Promise<{ code: number | null; stdout: string }> {
  const program = runProgram(COTAL, [...args, '--root', world.root], { cwd: world.root });
  const { code } = await program.exit();
  return { code, stdout: program.stdout };
}
const json = async <T>(...args: string[]): Promise<T> =>
  JSON.parse((await cotal(...args, '--json')).stdout) as T;

interface Status {
  readonly backstop: {
    readonly waiting: { member: string; uid: string; channel: string; since: string }[] | null;
    readonly reason: string | null;
  };
}

test('S1 status names who waits for a backstop, and since when, while no daemon runs and until it serves', async () => {
  const fromMs = Date.now();
  const agent = await world.agent('wanda');
  const wanda = await world.member(agent);
  await wanda.join('team');
  const { backstop } = await json<Status>('status');
  expect(backstop).toMatchObject({
    waiting: [{ member: 'local.wanda', uid: agent.lifecycle.uid, channel: 'team' }],
    reason: null,
  });
  const since = Date.parse(backstop.waiting?.[0]?.since ?? '');
  expect(since).toBeGreaterThanOrEqual(fromMs);
  expect(since).toBeLessThanOrEqual(Date.now());
  const text = await cotal('status');
  expect(text.stdout).toMatch(/waits for its backstop/);
  expect(text.stdout).toMatch(/local\.wanda +team/);

  daemon = await world.daemon();
  await expect.poll(() => wanda.state().channels).toMatchObject([{ durable: true }]);
  await expect.poll(async () => (await json<Status>('status')).backstop.waiting).toEqual([]);
  expect((await cotal('status')).stdout).not.toMatch(/waits for its backstop/);
});

test('S3 members shows durable and live apart, with what the live list rests on', async () => {
  const lina = await world.agent('lina');
  const link = await world.link(lina);
  must(await link.subscribe(chatFilter(NAMES.prefix, 'team'), () => undefined));
  const shown = await json<Record<string, unknown>>('members', 'team');
  expect(shown).toMatchObject({
    durable: [{ member: 'local.wanda' }],
    live: {
      principals: [{ principal: 'local.lina' }, { principal: 'local.wanda' }],
      // The broker says that it is alone.
      complete: true,
    },
    live_reason: null,
  });
  const { stdout } = await cotal('members', 'team');
  expect(stdout).toMatch(/live: local\.lina, local\.wanda\n/);
});

test('the doctor finds changed settings of streams and durables, and its repair works', async () => {
  const vault = new JetStreamApi(await world.links.get('provisioner-vault'));
  const { dead, dlv } = NAMES.streams;
  const { config } = must(await vault.streamInfo(dead));
  must(await vault.call(`STREAM.UPDATE.${dead}`, { ...config, discard: 'old' }));
  const agent = await world.agent('dora');
  const name = handOverDurable(agent.lifecycle);
  const remover = new JetStreamApi(await world.links.get('deprovisioner'));
  must(await remover.consumerDelete(dlv, name));
  const maker = new JetStreamApi(await world.links.get('provisioner'));
  const filter_subject = handOverSubject(NAMES.prefix, agent.lifecycle);
  must(await maker.consumerCreate(dlv, { durable_name: name, filter_subject, ack_policy: 'none' }));
  const { lifecycle: emil } = await world.agent('emil');
  must(await remover.consumerDelete(NAMES.streams.dm, directDurable(emil)));
  await world.agent('finn', { role: 'judge' });
  must(await remover.consumerDelete(NAMES.streams.task, roleDurable('judge')));

  const found = await json<{ findings: { id: string; what: string; repair: string }[] }>('doctor');
  const named = (id: string) => found.findings.find((f) => f.id === id);
  expect(named('stream-changed')?.what).toContain(dead);
  expect(named('durable-changed')).toMatchObject({ repair: 'cotal agent renew dora' });
  expect(found.findings.map((f) => f.repair)).toContain('cotal agent renew emil');
  expect(found.findings.map((f) => f.repair)).toContain('cotal agent renew finn');
  expect((await cotal('agent', 'renew', 'finn')).code).toBe(0);
  must(await maker.consumerInfo(NAMES.streams.task, roleDurable('judge')));
  expect((await cotal('agent', 'renew', 'dora')).code).toBe(0);
  const { config: now } = must(await maker.consumerInfo(dlv, name));
  expect(now.ack_policy).toBe('explicit');
});

test('S115 a writer of timers that does not serve is a warning of the status, and no fault of delivery', async () => {
  await daemon.stop();
  await world.provision();
  const api = new JetStreamApi(await world.links.get('provisioner'));
  const { timers } = NAMES.streams;
  const { config } = must(await api.streamInfo(timers));
  must(await api.call(`STREAM.UPDATE.${timers}`, { ...config, max_msgs: 100 }));
  await world.daemon();
  const shown = async () => (await json<{ warnings: string[] }>('status')).warnings.join();
  await expect.poll(shown).toMatch(/schedule_writer: .*max_msgs is 100/);
});
