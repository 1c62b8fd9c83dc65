// The leader of a stream acknowledges a message, fails to write it, and then says that there is none (ADR 107).
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { NatsPostSource } from '@plane3/fan-out/nats';
import {
  Bucket,
  BucketView,
  JetStreamApi,
  type Link,
  NO_LEADER,
  openLink,
  Publisher,
  readBucket,
} from '@plane3/link';
import { done } from '@plane3/protocol';
import { eventually, type NatsCluster, type NatsProc, startCluster } from '@plane3/testkit';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { leaveCutOff } from '../src/cut-off.ts';
import { answered } from './cluster.ts';
import { must, NAMES } from './world.ts';

const BAD = 'n0';
const ELECTED = { timeoutMs: 60_000 };
/** No file of the bad broker grows beyond this. Those of messages are filled before; its logs stay below. */
const FILE_BYTES_MAX = 500_000;
/** A third of them is drawn for the bad broker. */
const DRAWS = 12;
const { chat, inbox } = NAMES.streams;
const HEADS = {
  KV_whole: '$KV.whole',
  KV_part: '$KV.part',
  KV_sound: '$KV.sound',
  [inbox]: `${NAMES.prefix}.dinbox`,
  [chat]: `${NAMES.prefix}.chat.local.poster`,
};
const parse = (bytes: Uint8Array) => Buffer.from(bytes).toString();
const linkTo = ({ url }: NatsProc) =>
  openLink({ name: 'test', servers: [url], transport: { kind: 'plain' } });

let cluster: NatsCluster;
let link: Link;
let api: JetStreamApi;

/** Stored once, though repeated: each follows a change of leader, and what is sent in one may stay unanswered. */
async function put(stream: string, key: string, text: string): Promise<number> {
  const [subject, id] = [`${HEADS[stream]}.${key}`, randomUUID()];
  const publish = () =>
    new Publisher(link).publish(subject, Buffer.from(text), [['Nats-Msg-Id', id]]);
  return (await answered(publish, ELECTED)).seq;
}

const haveLead = (broker: string, kind: 'STREAM' | 'CONSUMER', name: string) =>
  eventually(async () => {
    const info = await api.call<{ cluster?: { leader?: string } }>(`${kind}.INFO.${name}`);
    if (info.kind === 'done' && info.value.cluster?.leader === broker) return true;
    await api.call(`${kind}.LEADER.STEPDOWN.${name}`, { placement: { preferred: broker } });
    return false;
  }, ELECTED);

/** Its one consumer lies at the bad broker, and gets to the message only once the write has failed. */
async function putDenied(stream: string, key: string, text: string): Promise<number> {
  const { consumers } = must(await api.call<{ consumers: string[] }>(`CONSUMER.NAMES.${stream}`));
  const consumer = `${stream}.${consumers[0]}`;
  await haveLead(BAD, 'STREAM', stream);
  await haveLead(BAD, 'CONSUMER', consumer);
  const pause = (until?: string) => api.call(`CONSUMER.PAUSE.${consumer}`, { pause_until: until });
  await pause('2100-01-01T00:00:00Z');
  const seq = await put(stream, key, text);
  await expect.poll(() => api.atSeq(stream, seq)).toEqual(done(undefined));
  await pause();
  return seq;
}

// Linux, for prlimit.
describe.runIf(process.platform === 'linux')('beside a leader whose writes fail', () => {
  beforeAll(async () => {
    cluster = await startCluster();
    const [bad, good] = cluster.nodes;
    link = await linkTo(good);
    api = new JetStreamApi(link);
    for (const [name, head] of Object.entries(HEADS)) {
      const kept = { num_replicas: 3, max_msgs_per_subject: name.startsWith('KV_') ? 1 : -1 };
      const config = { name, subjects: [`${head}.>`], ...kept };
      await answered(() => api.call(`STREAM.CREATE.${name}`, config), ELECTED);
      await haveLead(BAD, 'STREAM', name);
      await put(name, 'filling', name === 'KV_sound' ? '' : 'x'.repeat(FILE_BYTES_MAX));
      await put(name, 'k', 'old');
    }
    await bad.kill('SIGTERM'); // which empties its logs
    await bad.restart();
    for (const name of Object.keys(HEADS)) await haveLead(BAD, 'STREAM', name);
    execFileSync('prlimit', [`--pid=${bad.pid}`, `--fsize=${FILE_BYTES_MAX}:`]);
  }, 180_000);

  afterAll(async () => {
    await link?.close();
    await cluster?.stop();
  });

  test.each([
    ['whole', {}],
    ['part', { keyFilter: 'k' }],
  ])('no view of the %s bucket passes with the old row', async (bucket, filter) => {
    const options = { parse, checkEveryMs: 100, backOffMaxMs: 250, ...filter };
    const view = new BucketView(link, bucket, options);
    onTestFinished(() => view.stop());
    await answered(() => view.start(), ELECTED);
    const revision = await putDenied(`KV_${bucket}`, 'k', 'new');
    expect(await view.waitFor(revision, ELECTED.timeoutMs)).toBe(true);
    expect.soft(view.get('k')?.value).toBe('new');
    expect.soft(await new Bucket(link, undefined, bucket).get('k')).not.toEqual(done(undefined));
    for (let i = 0; i < DRAWS; i++) {
      const rows = await answered(() => readBucket(link, bucket, options), ELECTED);
      expect(new Map(rows).get('k')?.value).toBe('new');
    }
  });

  test('an end that was really removed holds up no view', async () => {
    must(await api.deleteSeq('KV_sound', await put('KV_sound', 'last', '')));
    const rows = await answered(() => readBucket(link, 'sound', { parse }));
    expect(new Map(rows).get('k')?.value).toBe('old');
  });

  test('the post is not given up, by fan-out or by a catch-up', async () => {
    const source = new NatsPostSource({ link, api, names: NAMES });
    const [onEnd, passedOver] = [vi.fn(), vi.fn()];
    const run = await answered(() => source.open(3, { post: onEnd, broken: onEnd, passedOver }));
    onTestFinished(() => run.close());
    const seq = await putDenied(chat, 'k', 'hello');
    run.ask(1);
    await eventually(() => onEnd.mock.calls.length + passedOver.mock.calls.length > 0);
    expect.soft(passedOver).not.toHaveBeenCalled();
    const range = { channel: 'k', fromSeq: seq, toSeq: seq, postsMax: 8 };
    for (let i = 0; i < DRAWS; i++)
      expect((await answered(() => source.read(range))).posts).toMatchObject([{ seq }]);
  });

  describe('and which has stepped down, and says that nobody leads', () => {
    let own: Link;
    beforeAll(async () => {
      own = await linkTo(cluster.nodes[0]);
      await haveLead(BAD, 'STREAM', inbox);
      await eventually(async () => {
        link.publish(`${HEADS[inbox]}.k`, Buffer.from('more'));
        return (await new JetStreamApi(own).atSeq(inbox, 2)) === NO_LEADER;
      });
      await haveLead('n2', 'STREAM', inbox);
    });
    afterAll(() => own?.close());

    test('a removal counts all the same', async () => {
      const subject = `${HEADS[inbox]}.mia`;
      const [first, second] = [await put(inbox, 'mia', ''), await put(inbox, 'mia', '')];
      const third = await put(inbox, 'mia', '');
      await answered(() => api.deleteSeq(inbox, second));
      // The leader's own answer, which is the first now and then, would be false.
      await expect.poll(() => api.deleteSeq(inbox, second)).toEqual(done(true));
      await answered(() => api.purge(inbox, { subject, upToSeq: first + 1 }));
      expect(await answered(() => api.nextOf(inbox, subject, 1))).toMatchObject({ seq: third });
    });

    test('a connection with it goes to another broker', async () => {
      const onLeave = vi.fn();
      leaveCutOff(own, [inbox], onLeave, 50);
      await expect.poll(() => own.nc.info?.server_name ?? BAD).not.toBe(BAD);
      expect(onLeave).toHaveBeenCalledWith(`its broker knows no leader of ${inbox}`);
    });
  });
});
