import { type Burial, type DeadPosts, STORE_LIMITS } from '@plane3/fan-out';
import { NatsDeadPosts } from '@plane3/fan-out/nats';
import { deadPostSubject } from '@plane3/protocol';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Mesh, NAMES } from './broker.ts';

let mesh: Mesh;
beforeAll(async () => {
  mesh = await Mesh.start();
});
afterAll(() => mesh.stop());

const BODY = new Uint8Array(1_000_000);
const FIT = Math.floor(STORE_LIMITS.bytesMax / BODY.length);

const bury = (dead: DeadPosts, seq: number, incarnation = 'a1'): Promise<unknown> => {
  const post = { seq, subject: 'x', body: BODY, storedAtMs: 1, brokerHeaders: [], pending: 0 };
  const burial: Burial = { incarnation, reason: 'malformed-json', detail: '', post };
  return new Promise((ok) => dead.bury(burial, ok));
};

const kept = async (): Promise<{ count: number; first: number }> => {
  const subject = deadPostSubject(NAMES.prefix);
  const { api } = mesh.tools;
  const info = await api.streamInfo(NAMES.streams.dead, { subjectsFilter: subject });
  const first = await api.nextOf(NAMES.streams.dead, subject, 1);
  if (info.kind !== 'done' || first.kind !== 'done') throw new Error('no answer');
  const count = info.value.state.subjects?.[subject] ?? 0;
  return { count, first: Number(first.value?.header('Cotal-Seq')) };
};

test('nonsense of a sender takes no more of the vault than the entries of one member, also over several daemons', async () => {
  const letter = await mesh.publish(`${NAMES.prefix}.dead.local.bob.u`, new Uint8Array(1));
  let seq = 0;
  for (const posts of [FIT - 10, FIT - 20, FIT - 30]) {
    const dead = new NatsDeadPosts({ ...mesh.tools, names: NAMES });
    for (let i = 0; i < posts; i++) await bury(dead, ++seq);
  }
  await expect.poll(kept).toEqual({ count: FIT, first: seq - FIT + 1 });
  const others = await mesh.tools.api.atSeq(NAMES.streams.dead, letter);
  expect(others).toMatchObject({ kind: 'done', value: { seq: letter } });
});

test('shards that bury the same posts keep no more of them than one', async () => {
  const shards = [1, 2].map(() => new NatsDeadPosts({ ...mesh.tools, names: NAMES }));
  const posts = FIT + 10;
  for (let seq = 1; seq <= posts; seq++) {
    for (const dead of shards) await bury(dead, seq, 'b2');
    shards.reverse(); // now one is the first, now the other
  }
  await expect.poll(kept, { timeout: 30_000 }).toEqual({ count: FIT, first: posts - FIT + 1 });
});

test("a member's dead letter does not give way for a post whose sequence it got after a power cut", async () => {
  const access = await mesh.access();
  const dead = new NatsDeadPosts({ ...access, names: NAMES });
  await mesh.remake(NAMES.streams.dead);
  await bury(dead, 1, 'c3');
  await mesh.remake(NAMES.streams.dead); // all of it was its end
  await access.link.redial(30_000);
  const subject = `${NAMES.prefix}.dead.local.bob.u`;
  const letter = await mesh.publish(subject, new Uint8Array(1));
  for (let seq = 2; seq <= FIT + 2; seq++) await bury(dead, seq, 'c3');
  await expect.poll(kept).toEqual({ count: FIT, first: 3 });
  expect(await access.api.atSeq(NAMES.streams.dead, letter)).toMatchObject({ value: { subject } });
});
