// What one agent costs the others with all that it may say to the daemon: for each kind of noise the
// processor time of daemon and broker, and how long a post and a request of another member take meanwhile.
//   node scripts/bench/noise.mjs [--only PATTERN] [--seconds N] [--per-s N] [--mib-per-s N] [--channels N] [--busy N] [--json FILE]
// `--channels`: so many more are configured, and the agent may read them.
// `--busy`: so many more members are attached, each with a whole window that it does not confirm.
//   The agent has posted to them, small and large, and asks for those receipts too.
// The agent keeps below both rates, at which the broker has time left: what is slow then is the daemon.
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { DELIVERY_COMMANDS } from '../../packages/endpoint/dist/index.js';
import {
  bucketSubject,
  chatSubject,
  handOverDurable,
  lifecycleKey,
  principalId,
  requestSubject,
} from '../../packages/protocol/dist/index.js';
import { AdminLinks, Agents } from '../../packages/space/dist/nats/index.js';
import { usage } from '../crash/mesh.mjs';
import { DaemonUnderLoad, percentiles } from './daemon-under-load.mjs';

const { values: flags } = parseArgs({
  options: {
    only: { type: 'string', default: '' },
    seconds: { type: 'string', default: '4' },
    'per-s': { type: 'string', default: '10000' },
    'mib-per-s': { type: 'string', default: '20' },
    channels: { type: 'string', default: '0' },
    busy: { type: 'string', default: '0' },
    json: { type: 'string' },
  },
});
const LASTS_MS = Number(flags.seconds) * 1_000;
const PER_MS = Number(flags['per-s']) / 1_000;
const BYTES_PER_MS = (Number(flags['mib-per-s']) * 2 ** 20) / 1_000;
const PROBE_EVERY_MS = 50;
const DEADLINE_MS = 5_000;
const BUSY = Number(flags.busy);
const WINDOW = 64;
/** Bytes of text. In this order they follow the first post of the space. */
const OWED = { small: 0, large: 100_000 };

const json = (value) => Buffer.from(JSON.stringify(value));
/** Dear to parse for its size. */
const objects = (bytes) => Array.from({ length: Math.floor(bytes / 3) }, () => ({}));
const keys = Object.fromEntries(
  Array.from({ length: 100_000 }, (_, i) => [`k${i.toString(36)}`, 0]),
);
const lines = Array.from({ length: 120 }, (_, i) => `h${i}: x\r\n`).join('');
const HEADERS = Buffer.from(`NATS/1.0\r\n${lines}\r\n`);
const MANY_HEADERS = Buffer.from(`NATS/1.0\r\n${'a:\r\n'.repeat(15_000)}\r\n`);

/** Kind of noise → its subject for the n-th time, its body and its header block. */
function noises({ prefix, streams, buckets }, me) {
  const id = principalId(me);
  const from = { id, name: 'noisy' };
  const durable = `${streams.dlv}.${handOverDurable(me)}`;
  const post = { id: '', ts: 1, space: 'main', from, channel: 'noise', parts: [] };
  const card = { ...from, kind: 'agent' };
  const nonce = () => crypto.randomUUID().replaceAll('-', '');
  const request = (command, rest) => {
    const { inputDigest, outputDigest } = DELIVERY_COMMANDS.get(command);
    const op = { endpoint: 'delivery', command, inputDigest, outputDigest };
    const envelope = { v: 1, id: 'r', op, class: 'ephemeral', replyExpected: true, from, ...rest };
    return [
      () => requestSubject(prefix, { ...op, caller: me, nonce: nonce() }),
      (more) => ({ ...envelope, deadlineMs: DEADLINE_MS, correlation: more }),
    ];
  };
  const ways = {
    list: request('list', { args: {} }),
    describe: request('describe', {}),
    receipt: request('receipt', { args: { channel: 'noise', seq: 1 } }),
    'bad request': request('join', { class: 7 }),
    pull: [() => `$JS.API.CONSUMER.MSG.NEXT.${durable}`, (more) => ({ no_wait: true, more })],
    ack: [() => `$JS.ACK.${durable}.1.1.1.1.0`, (more) => more ?? '+ACK'],
    confirmation: [
      () => `${prefix}.hand-ack.${lifecycleKey(me)}`,
      (more) => more?.slice(0, 1_000).map((_, n) => `${n}.${'a'.repeat(22)}`) ?? ['a'],
    ],
    presence: [
      () => bucketSubject(buckets.presence, id),
      (more) => ({ card, status: 'idle', lifecycleUid: me.uid, ts: 1, more }),
    ],
    post: [() => chatSubject(prefix, me, 'noise'), (more) => ({ ...post, more })],
  };
  const withKeys = (way) => {
    const [subject, body] = ways[way];
    return [`${way}, 100,000 keys`, { subject, body: json({ ...body(), ...keys }) }];
  };
  const varied = Object.entries(ways).flatMap(([way, [subject, body]]) => [
    [way, { subject, body: json(body()) }],
    [`${way}, 120 headers`, { subject, body: json(body()), headers: HEADERS }],
    [`${way}, 15,000 headers`, { subject, body: json(body()), headers: MANY_HEADERS }],
    [`${way}, large`, { subject, body: json(body(objects(60_000))) }],
  ]);
  const asking = (command, args) => {
    const [subject, body] = request(command, { args });
    return { subject, body: json(body()) };
  };
  const way = (mode) => ({ mode, window: WINDOW, bytes: 1 << 20 });
  const [join, leave] = ['join', 'leave'].map((command) => asking(command, { channel: 'more.a' }));
  const commands = Object.entries({
    ...Object.fromEntries(
      Object.keys(BUSY > 0 ? OWED : {}).map((size, n) => [
        `receipt of ${size} waiting copies`,
        asking('receipt', { channel: 'busy', seq: 2 + n }),
      ]),
    ),
    health: asking('health', {}),
    'ack-gaps': asking('ack-gaps', { upTo: 1 }),
    join,
    leave,
    'join and leave': [join, leave],
    attach: asking('attach', way('direct')),
    'attach both ways': [asking('attach', way('direct')), asking('attach', way('dlv'))],
    'attach and detach': [asking('attach', way('direct')), asking('detach', way('direct'))],
  });
  return new Map([...varied, ...commands, withKeys('presence'), withKeys('post')]);
}

/** How many it has sent. Of several messages each in turn. */
async function makeNoise(link, what) {
  const turns = [what].flat();
  const [{ body, headers }] = turns;
  const perMs = Math.min(PER_MS, BYTES_PER_MS / (body.length + (headers?.length ?? 0)));
  const options = headers === undefined ? {} : { headers: { encode: () => headers } };
  const began = performance.now();
  let sent = 0;
  for (let ms = 0; ms < LASTS_MS; ms = performance.now() - began) {
    for (; sent < ms * perMs; sent++) {
      const next = turns[sent % turns.length];
      link.nc.publish(next.subject(), next.body, options);
    }
    await Promise.all([link.flush(), sleep(5)]);
  }
  return sent;
}

/** Posts and requests of others, until all of them have arrived. */
async function probe(load, crowd) {
  const asked = [];
  const ask = async () => {
    const began = performance.now();
    const o = await crowd.members[0].caller.call('health', {}, { deadlineMs: DEADLINE_MS });
    return o.ok ? performance.now() - began : DEADLINE_MS;
  };
  crowd.latencies = [];
  for (let ms = 0; ms < LASTS_MS; ms += PROBE_EVERY_MS) {
    asked.push(ask());
    await Promise.all([load.post(['team'], 1), sleep(PROBE_EVERY_MS)]);
  }
  const end = performance.now() + 120_000;
  while (crowd.latencies.length < asked.length && performance.now() < end) await sleep(20);
  return {
    post_p99_ms: Math.round(percentiles(crowd.latencies).p99_ms),
    request_p99_ms: Math.round(percentiles(await Promise.all(asked)).p99_ms),
    posts_missing: Math.max(0, asked.length - crowd.latencies.length),
  };
}

const runs = [];
const load = await DaemonUnderLoad.start(1 + BUSY, ['team', 'busy']);
try {
  const { mesh } = load;
  const [crowd, busy] = [load.crowd.first(1), load.crowd.behind(1)];
  const admin = new AdminLinks(mesh.adminOptions());
  const rights = {
    owner: 'local',
    actor: 'noisy',
    read: ['noise', 'more.>'],
    write: ['noise', 'busy'],
  };
  const { lifecycle, minted } = (await new Agents(admin).add(rights)).value;
  const vault = await admin.get('operator-vault');
  for (let n = 0; n < Number(flags.channels); n++)
    await vault.nc.request(bucketSubject(mesh.names.buckets.channels, `more.c${n}`), '{}');
  await admin.close();
  const link = await mesh.link('noisy', () => Buffer.from(minted.creds));
  const all = noises(mesh.names, lifecycle);
  const { subject, body } = all.get('post, 100,000 keys'); // the one whose receipt is asked for
  await link.nc.request(subject(), body);
  await crowd.join('team');
  await crowd.attach('direct');
  if (BUSY > 0) {
    await busy.join('busy');
    for (const bytes of Object.values(OWED)) {
      const from = { id: principalId(lifecycle), name: 'noisy' };
      const parts = [{ kind: 'text', text: 'x'.repeat(bytes) }];
      const post = json({
        id: `owed-${bytes}`,
        ts: 1,
        space: 'main',
        from,
        channel: 'busy',
        parts,
      });
      const to = chatSubject(mesh.names.prefix, lifecycle, 'busy');
      await load.measured('stored', BUSY, () => link.nc.request(to, post));
    }
    await load.measured('stored', BUSY * WINDOW, () => load.post(['busy'], WINDOW));
    await busy.attachDeaf();
  }
  for (const [noise, what] of all) {
    if (!new RegExp(flags.only).test(noise)) continue;
    const pids = [mesh.daemonPid(), mesh.brokerPid()];
    const before = pids.map(usage);
    const [sent, others] = await Promise.all([makeNoise(link, what), probe(load, crowd)]);
    const [daemon_us, broker_us] = pids.map((pid, i) =>
      Math.round(((usage(pid)?.cpuMs - before[i]?.cpuMs) * 1_000) / sent),
    );
    runs.push({
      noise,
      per_s: Math.round((sent / LASTS_MS) * 1_000),
      daemon_us,
      broker_us,
      ...others,
    });
    process.stderr.write(`${JSON.stringify(runs.at(-1))}\n`);
  }
  await Promise.all([crowd.detach(), busy.detach()]);
  await link.close();
} finally {
  await load.stop();
}
console.table(runs);
if (flags.json) writeFileSync(flags.json, JSON.stringify(runs));
