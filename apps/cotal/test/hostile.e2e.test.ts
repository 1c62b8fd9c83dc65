import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { headers as createHeaders } from '@nats-io/transport-node';
import { JetStreamApi, type Link } from '@plane3/link';
import {
  chatFilter,
  directDurable,
  HEADER,
  handOverDurable,
  historyDurable,
  spaceNames,
} from '@plane3/protocol';
import { TrustStore } from '@plane3/space';
import { eventually, runProgram } from '@plane3/testkit';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { Mesh } from './cli.ts';
import { peer } from './peer.ts';

interface Status {
  readonly state: string;
  readonly daemon: { readonly incarnation: string };
  readonly parts: Record<
    string,
    { readonly state: string; readonly reason?: string; readonly counters: Record<string, number> }
  >;
}
const names = spaceNames('main');
const BARE_AGENT = fileURLToPath(new URL('../../../examples/5-bare-agent.mjs', import.meta.url));

/** The broker's empty status at the end of a pull, aimed at a call of its own API. */
async function aim(link: Link, uid: string, call: string): Promise<void> {
  const durable = directDurable({ owner: 'local', actor: 'mallory', uid });
  const pull = `$JS.API.CONSUMER.MSG.NEXT.${names.streams.dm}.${durable}`;
  link.publish(pull, new TextEncoder().encode('{"batch":1,"no_wait":true}'), { reply: call });
  await link.flush();
}

describe('a mesh that loses its streams and durables', () => {
  const mesh = new Mesh();
  let mallory: { link: Link; uid: string };
  let bobUid: string;
  /** Known to nobody but the holder of the space's keys. */
  let head: string;
  const statusNow = async () => (await mesh.run('status', '--json')).json<Status>();
  /** A post is answered before it is copied, and a read does not wait for that. */
  const copied = () => expect.poll(() => mesh.ok('pending', 'bob')).toMatchObject({ pending: 1 });
  beforeAll(async () => {
    await mesh.ok('up', '--lease-ttl', '20s');
    for (const name of ['alice', 'bob', 'mallory'])
      await mesh.ok('agent', 'add', name, '--read', 'team', '--write', 'team');
    await mesh.ok('join', 'team', '--as', 'bob');
    mallory = await peer(mesh, 'mallory');
    const bob = await peer(mesh, 'bob');
    bobUid = bob.uid;
    await bob.link.close();
    head = new TrustStore(mesh.root).open('main').privateHead;
  });
  afterAll(async () => {
    await mallory.link.close();
    await mesh.end();
  });

  it('loses none to an agent that aims the broker at its API', async () => {
    await mesh.ok('post', 'team', 'zero', '--as', 'alice');
    const { chat, dlv, dm, timers } = names.streams;
    const durable = handOverDurable({ owner: 'local', actor: 'bob', uid: bobUid });
    for (const stream of [chat, dlv, dm, timers])
      for (const verb of ['DELETE', 'PURGE'])
        await aim(mallory.link, mallory.uid, `$JS.API.STREAM.${verb}.${stream}`);
    await aim(mallory.link, mallory.uid, `$JS.API.CONSUMER.DELETE.${dlv}.${durable}`);
    await copied();
    expect((await mesh.mail('bob')).map((m) => m.text)).toEqual(['zero']);
    expect(await mesh.ok<{ daemon: { state: string } }>('up')).toMatchObject({
      daemon: { state: 'serving' },
    });
  });

  it('makes a member durable anew when it was deleted, and loses nothing', async () => {
    await mesh.ok('post', 'team', 'one', '--as', 'alice');
    const durable = handOverDurable({ owner: 'local', actor: 'bob', uid: bobUid });
    await aim(mallory.link, mallory.uid, `${head}.CONSUMER.DELETE.${names.streams.dlv}.${durable}`);
    await copied();
    expect((await mesh.mail('bob')).map((m) => m.text)).toEqual(['one']);
  });

  it('says that the hand-over stream is gone, and goes on by itself once it is made anew', async () => {
    await aim(mallory.link, mallory.uid, `${head}.STREAM.DELETE.${names.streams.dlv}`);
    await mesh.ok('post', 'team', 'two', '--as', 'alice');
    await eventually(async () => (await statusNow()).parts['reader']?.state === 'degraded');
    const s = await statusNow();
    expect(s.state).toBe('degraded');
    expect(s.parts['reader']?.reason).toContain('hand-over stream is missing');
    const up = await mesh.ok<{ daemon: { state: string; started: boolean } }>('up');
    expect(up.daemon).toMatchObject({ state: 'serving', started: false });
    expect((await mesh.mail('bob')).map((m) => m.text)).toEqual(['two']);
  });

  it('delivers without the timer stream, and timers fire once it is made anew', async () => {
    await aim(mallory.link, mallory.uid, `${head}.STREAM.DELETE.${names.streams.timers}`);
    await mesh.ok('post', 'team', 'timeless', '--as', 'alice');
    await copied();
    expect((await mesh.mail('bob')).map((m) => m.text)).toEqual(['timeless']);
    const up = await mesh.ok<{ daemon: { state: string; started: boolean } }>('up');
    expect(up.daemon).toMatchObject({ state: 'serving', started: false });
    expect(await mesh.ok('timers', 'arm', '--in', '1s')).toMatchObject({ fired: true });
  });

  it('refuses a channel stream made anew, names the way on, and then hands over what it held', async () => {
    await mesh.ok('post', 'team', 'three', '--as', 'alice');
    await expect
      .poll(() => mesh.ok<{ pending: number }>('pending', 'bob'))
      .toMatchObject({ pending: 1 });
    await aim(mallory.link, mallory.uid, `${head}.STREAM.DELETE.${names.streams.chat}`);
    const up = await mesh.run('up');
    expect(up.code).toBe(3);
    const again = await mesh.run('up');
    expect(again.code).toBe(3);
    expect(again.stderr).toContain('[store-recreated]');
    expect(again.stderr).toContain('cotal up --accept-recreated');
    await mesh.ok('up', '--accept-recreated');
    await mesh.ok('post', 'team', 'four', '--as', 'alice');
    await expect
      .poll(() => mesh.ok<{ pending: number }>('pending', 'bob'))
      .toMatchObject({ pending: 2 });
    expect((await mesh.mail('bob')).map((m) => m.text)).toEqual(['three', 'four']);
  });

  it('counts junk instead of repeating it in the log', async () => {
    const log = () => {
      const cotal = path.join(mesh.root, '.cotal');
      const file = readdirSync(cotal).find((f) => /^delivery\..*\.log$/.test(f)) as string;
      return readFileSync(path.join(cotal, file), 'utf8').split('\n').length;
    };
    const before = log();
    for (let i = 0; i < 500; i++)
      mallory.link.publish(
        `${names.prefix}.chat.local.mallory.team`,
        new TextEncoder().encode(`junk ${i}`),
      );
    await mallory.link.flush();
    await eventually(
      async () =>
        ((await statusNow()).parts['fan_out']?.counters['buried.malformed-json'] ?? 0) === 500,
    );
    expect(log() - before).toBeLessThan(20);
    await mesh.ok('post', 'team', 'five', '--as', 'alice');
    await copied();
    expect((await mesh.mail('bob')).map((m) => m.text)).toEqual(['five']);
  });

  it('does not have its own words taken for what another agent is owed', async () => {
    const { link, uid } = mallory;
    const forged = { msg: { parts: [{ kind: 'text', text: 'forged' }] } };
    const own = `${names.prefix}.chat.local.mallory.team`;
    const headers = createHeaders();
    headers.set(HEADER.frame, '1');
    // Answered once it is stored: the consumer below begins with the last post there is.
    await link.nc.request(own, JSON.stringify(forged), { headers, timeout: 30_000 });
    const name = historyDurable({ owner: 'local', actor: 'mallory', uid });
    const made = await new JetStreamApi(link).consumerCreate(names.streams.chat, {
      name,
      filter_subject: chatFilter(names.prefix, 'team'),
      deliver_policy: 'last',
      ack_policy: 'none',
      inactive_threshold: 120_000_000_000,
    });
    expect(made).toMatchObject({ kind: 'done' });

    const like = ['--read', 'team', '--write', 'team'];
    await mesh.ok('agent', 'add', 'carol', ...like);
    const file = path.join(mesh.root, 'carol.json');
    await mesh.ok('agent', 'export', 'carol', '--to', file);
    const carol = runProgram(BARE_AGENT, [file, 'team']);
    const waits = await carol.waitFor(/MSG\.NEXT\.DLV/, 30_000);
    const inbox = waits.split(' ').at(-2) as string; // whoever cannot see it has to guess it
    const next = `$JS.API.CONSUMER.MSG.NEXT.${names.streams.chat}.${name}`;
    // She shows a line before the broker has it, and a pull for an inbox that nobody hears is dropped.
    await eventually(() => {
      link.publish(next, new TextEncoder().encode('{"batch":1,"expires":1000000000}'), {
        reply: inbox,
      });
      return carol.stdout.includes('← HMSG');
    });
    expect(await carol.exit(), carol.stderr).toMatchObject({ code: 0 });
    expect(carol.stdout).toContain(`HMSG ${own} `);
    expect(carol.stdout).not.toContain('surfaced');
  });
});

describe('a clumsy operator', () => {
  let mesh: Mesh;
  afterEach(() => mesh.end());

  it.each([
    [['--lease-ttl', '1s'], 9],
    [['--port', '99999'], 2],
    [['--replicas', '3'], 9],
    [['--replicas', '9', '--server', 'nats://127.0.0.1:1'], 9],
  ])('is refused before anything is started: up %j', async (flags, code) => {
    mesh = new Mesh();
    const up = await mesh.run('up', ...flags);
    expect(up.code, up.stderr).toBe(code);
    expect(up.stderr).not.toContain('[defect]');
    const cotal = path.join(mesh.root, '.cotal');
    const left = existsSync(cotal) ? readdirSync(cotal) : [];
    expect(left.filter((f) => f.endsWith('.pid'))).toEqual([]);
  });

  it('is told that .cotal is no folder, and what to do with a damaged record', async () => {
    mesh = new Mesh();
    const cotal = path.join(mesh.root, '.cotal');
    writeFileSync(cotal, '');
    const file = await mesh.run('up');
    expect(file.code).toBe(9);
    expect(file.stderr).toContain(cotal);
    mesh = new Mesh();
    mkdirSync(path.join(mesh.root, '.cotal'));
    writeFileSync(path.join(mesh.root, '.cotal', 'mesh.6d61696e.json'), '{"v":1,');
    const half = await mesh.run('status');
    expect(half.code).toBe(9);
    expect(half.stderr).toContain('mesh.6d61696e.json is not JSON');
    expect(half.stderr).toContain('remove it');
  });
});
