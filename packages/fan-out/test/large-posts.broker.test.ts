import { setTimeout as sleep } from 'node:timers/promises';
import type { Post, PostRun } from '@plane3/fan-out';
import { NatsPostSource } from '@plane3/fan-out/nats';
import { unknown } from '@plane3/protocol';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { PULL_BYTES } from '../src/nats/pull.ts';
import { type Access, Mesh, NAMES } from './broker.ts';

const POSTS = 150;
const BYTES = 1_000_000;

let mesh: Mesh;
let source: NatsPostSource;
let api: Access['api'];
beforeAll(async () => {
  mesh = await Mesh.start();
  const subject = `${NAMES.prefix}.chat.local.alice.team`;
  for (let i = 0; i < POSTS; i++) await mesh.publish(subject, new Uint8Array(BYTES));
  const access = await mesh.access();
  api = access.api;
  source = new NatsPostSource({ ...access, names: NAMES });
});
afterAll(() => mesh.stop());

async function open(onPost: (post: Post) => void, from = source): Promise<PostRun> {
  const run = await from.open(1, { post: onPost, broken: (why) => expect.fail(why) });
  if (run.kind !== 'done') throw new Error(JSON.stringify(run));
  return run.value;
}

/** As fan-out does. */
function askFor(run: PostRun): void {
  for (let i = 0; i < 4; i++) run.ask(128);
}

test('of posts of a megabyte a run holds some dozens, however many were asked for', async () => {
  let come = 0;
  const run = await open(() => come++);
  askFor(run);
  await expect.poll(() => come).toBeGreaterThan(16);
  await sleep(3_000); // past the looks that renew what the broker has ended
  expect(come * BYTES).toBeLessThan(64 << 20);
  run.close();
});

// Five looks a second, each good for 8 MB, made 25 posts a second.
test('posts of a megabyte come without a look at the consumer in between', async () => {
  let come = 0;
  api.consumerInfo = async () => unknown('not now');
  const run = await open((post) => {
    come++;
    setImmediate(() => run.passed(post.seq));
  });
  askFor(run);
  await expect.poll(() => come).toBe(POSTS);
  run.close();
});

test('posts above the size of a usual pull come all the same, to a run and to a catch-up', async () => {
  const wide = await Mesh.start([], 'max_payload: 4MB');
  onTestFinished(() => wide.stop());
  const sizes = [3 * BYTES, 10, BYTES, 2 * BYTES, 3 * BYTES, 10];
  for (const bytes of sizes)
    await wide.publish(`${NAMES.prefix}.chat.local.alice.team`, new Uint8Array(bytes));
  const posts = new NatsPostSource({ ...(await wide.access()), names: NAMES });
  const come: number[] = [];
  const run = await open((post) => come.push(post.body.length), posts);
  askFor(run);
  await expect.poll(() => come).toEqual(sizes);
  run.close();

  const read: number[] = [];
  for (let fromSeq: number | undefined = 1; fromSeq !== undefined;) {
    const page = await posts.read({ channel: 'team', fromSeq, toSeq: sizes.length, postsMax: 256 });
    if (page.kind !== 'done') throw new Error(JSON.stringify(page));
    read.push(...page.value.posts.map((post) => post.body.length));
    fromSeq = page.value.nextSeq;
  }
  expect(read).toEqual(sizes);
});

/** No look at the consumer makes up for a pull that is missing. */
async function unlooked() {
  const own = await Mesh.start();
  onTestFinished(() => own.stop());
  const access = await own.access();
  access.api.consumerInfo = async () => unknown('not now');
  return { own, link: access.link, posts: new NatsPostSource({ ...access, names: NAMES }) };
}

/** Every two of them are a pull's bytes exactly, as the broker counts them for this consumer. */
async function madeToMeasure(count: number, consumer: string): Promise<NatsPostSource> {
  const { own, posts } = await unlooked();
  const subject = `${NAMES.prefix}.chat.local.mallory.team`;
  for (let seq = 1; seq <= count; seq++) {
    const numbers = [1, seq, seq, `${Date.now()}000000`, count - seq].join('.');
    const reply = `$JS.ACK.${NAMES.streams.chat}.${consumer}.${numbers}`;
    await own.publish(subject, new Uint8Array(PULL_BYTES / 2 - subject.length - reply.length));
  }
  return posts;
}

test('I10 posts that are made to fill a pull to the byte hold up no run', async () => {
  let come = 0;
  const run = await open(() => come++, await madeToMeasure(12, NAMES.durables.fanout));
  onTestFinished(() => run.close());
  askFor(run);
  await expect.poll(() => come).toBe(12);
});

test('I10 nor a catch-up', async () => {
  const posts = await madeToMeasure(3, `catchup_${'0'.repeat(32)}`);
  const page = await posts.read({ channel: 'team', fromSeq: 1, toSeq: 3, postsMax: 256 });
  expect(page).toMatchObject({ kind: 'done', value: { nextSeq: 3 } });
});

test('a pull that was filled is not taken for one of large posts: all that is asked for is pulled', async () => {
  const { own, link, posts } = await unlooked();
  for (let n = 0; n < 5; n++)
    await own.publish(`${NAMES.prefix}.chat.local.alice.team`, new Uint8Array(1));
  let come = 0;
  const run = await open(() => come++, posts);
  onTestFinished(() => run.close());
  run.ask(1);
  await expect.poll(() => come).toBe(1);
  await link.flush();
  for (let n = 0; n < 4; n++) run.ask(1);
  await expect.poll(() => come).toBe(5);
});
