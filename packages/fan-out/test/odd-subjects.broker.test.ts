import { connect } from 'node:net';
import { NatsPostSource } from '@plane3/fan-out/nats';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Mesh, NAMES } from './broker.ts';

/**
 * Any agent can have answers of the broker stored among the posts, as of these senders. Under some the broker
 * counts what it does not give, under others it gives what it does not count (ADR 120).
 */
const SENDERS = ['a.>', '>.b', 'a.*', 'a.\x7f', '\x7f.\x7f', 'local.alice\x7f', 'a.\0'];
/** `p`: a post of the channel; `x`: such an answer; `o`: a post of another channel; `|`: the range ends. */
const STREAMS = ['x|', 'px|', 'xp|', 'pxp|', 'xxpoxpx|', 'p|x', 'o|x', 'xo|p', 'pp|xp'];

let mesh: Mesh;
let source: NatsPostSource;
let channels = 0;
beforeAll(async () => {
  mesh = await Mesh.start();
  source = new NatsPostSource({ ...(await mesh.access()), names: NAMES });
});
afterAll(() => mesh.stop());

async function lastSeq(): Promise<number> {
  const state = await source.state();
  return state.kind === 'done' ? state.value.lastSeq : -1;
}

/** Stores that, and answers which posts a catch-up reads, and which it should. */
async function read(sender: string, stream: string, postsMax: number) {
  const channel = `c${channels++}`;
  const first = await mesh.post({ from: 'alice', channel });
  const owed: number[] = [];
  let toSeq: number | undefined;
  let last = first;
  for (const what of stream) {
    if (what === '|') toSeq = last;
    else if (what === 'x') {
      const reply = `${NAMES.prefix}.chat.${sender}.${channel}`;
      mesh.tools.link.publish('$JS.API.INFO', new Uint8Array(), { reply });
      await expect.poll(lastSeq, { interval: 2 }).toBe(++last);
    } else {
      last = await mesh.post({ from: 'alice', channel: what === 'p' ? channel : 'other' });
      if (what === 'p' && toSeq === undefined) owed.push(last);
    }
  }
  const got: number[] = [];
  const range = { channel, toSeq: toSeq ?? last, postsMax };
  for (let fromSeq: number | undefined = first + 1; fromSeq && fromSeq <= range.toSeq;) {
    const page = await source.read({ ...range, fromSeq });
    if (page.kind !== 'done') return { stream, owed, got: page };
    expect(page.value.evictedThrough).toBe(0);
    expect(page.value.posts.length).toBeLessThanOrEqual(postsMax);
    got.push(...page.value.posts.filter((p) => p.subject.includes('.alice.')).map((p) => p.seq));
    fromSeq = page.value.nextSeq;
  }
  return { stream, owed, got };
}

test.each(SENDERS)(
  'a catch-up reads just its posts, beside what is stored as of %j',
  async (sender) => {
    for (const stream of STREAMS)
      for (const postsMax of [1, 256]) {
        const { owed, ...found } = await read(sender, stream, postsMax);
        expect(found).toEqual({ stream, got: owed });
      }
  },
);

test('a full subject that its list spells in another way makes no gap', async () => {
  const subject = Buffer.from(`${NAMES.prefix}.chat.a.\xff.spelt`, 'latin1');
  const ask = Buffer.concat([Buffer.from('PUB $JS.API.INFO '), subject, Buffer.from(' 0\r\n\r\n')]);
  const before = await lastSeq();
  const socket = connect(mesh.nats.port, '127.0.0.1').resume();
  onTestFinished(() => void socket.destroy());
  socket.write('CONNECT {"verbose":false}\r\n');
  for (let i = 0; i < 1_000; i++) socket.write(ask);
  await expect.poll(lastSeq).toBe(before + 1_000);
  const toSeq = await mesh.post({ from: 'alice', channel: 'spelt' });
  expect(await source.read({ channel: 'spelt', fromSeq: toSeq, toSeq, postsMax: 9 })).toMatchObject(
    {
      value: { posts: [{ seq: toSeq }], evictedThrough: 0 },
    },
  );
});

test('a catch-up gets past more posts of others than one page reads', async () => {
  const { owed, got } = await read('a.>', `p${'o'.repeat(600)}x|`, 256);
  expect(got).toEqual(owed);
});
