import assert from 'node:assert/strict';
import type { LifecycleKey } from '@plane3/protocol';
import type { AckSeen } from '../confirmation.ts';
import { CONFIRMATION_BYTES_MAX, TOKENS_MAX } from '../direct/tokens.ts';
import type { HandOverAnswer } from '../ports.ts';
import type { ContractCase } from './entry-store.ts';
import {
  BOB,
  copyOf,
  EVE,
  entryFor,
  type HandOverRig,
  handedOver,
  publish,
  ready,
} from './hand-over.ts';

/** A direct copy as its member got it. */
export interface DirectFrameSeen {
  readonly entryId: string;
  readonly handOver: number;
  readonly token: string;
}

/** A direct hand-over with so little room that some hundred copies do not fit at once. */
export interface DirectRig extends HandOverRig {
  /** What the member has got, once it is `count` copies. */
  frames(member: LifecycleKey, count: number): Promise<readonly DirectFrameSeen[]>;
  /** The member writes that on its own confirmation subject. */
  say(member: LifecycleKey, body: Uint8Array): Promise<void>;
  /** From now on this process may not write. */
  forbid(): void;
}

const COPIES = 300;
const encode = (x: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(x));
const secretOf = (token: string): string => token.slice(token.indexOf('.') + 1);

async function listening(rig: DirectRig): Promise<AckSeen[]> {
  await ready(rig);
  const acks: AckSeen[] = [];
  const opened = await rig.confirmations.open((a) => acks.push(a));
  assert.ok(opened.kind === 'done');
  return acks;
}

async function heard(acks: readonly AckSeen[], count: number): Promise<void> {
  for (let n = 0; acks.length < count && n < 6_000; n++)
    await new Promise((ok) => setTimeout(ok, 5));
  assert.equal(acks.length, count);
}

const HOSTILE: readonly (readonly [string, Uint8Array])[] = [
  ['nothing', new Uint8Array(0)],
  ['no JSON', new TextEncoder().encode('+ACK')],
  ['no UTF-8', new Uint8Array([0x5b, 0xff, 0xfe, 0x5d])],
  ['an object', encode({ token: 'x' })],
  ['one token bare', encode('0.aaaaaaaaaaaaaaaaaaaaaa')],
  ['numbers', encode([1, 2, 3])],
  ['a deep array', new TextEncoder().encode('['.repeat(20_000) + ']'.repeat(20_000))],
  ['too many tokens', encode(Array.from({ length: TOKENS_MAX + 1 }, () => 'x'))],
  ['too many bytes', encode(['x'.repeat(CONFIRMATION_BYTES_MAX)])],
  ['what the broker answers a publish', encode({ stream: 'CHAT_main', seq: 1 })],
];

export const directContract: readonly ContractCase<DirectRig>[] = [
  {
    name: 'each copy has a token of its own, with 128 bits that no other token has',
    run: async (make) => {
      const rig = await make();
      await ready(rig);
      for (let n = 1; n <= COPIES; n++) rig.handOver.publish(copyOf(entryFor(BOB, n)), () => {});
      const frames = await rig.frames(BOB, COPIES);
      const secrets = new Set(frames.map((f) => secretOf(f.token)));
      assert.equal(secrets.size, COPIES);
      for (const s of secrets) assert.match(s, /^[A-Za-z0-9_-]{22,44}$/);
      await rig.handOver.close();
    },
  },
  {
    name: 'copies beyond what there is room for wait, go out in order, and each is answered once',
    run: async (make) => {
      const rig = await make();
      await ready(rig);
      const answers: HandOverAnswer[] = [];
      let during = true;
      for (let n = 1; n <= COPIES; n++)
        rig.handOver.publish(copyOf(entryFor(BOB, n)), (a) => {
          assert.equal(during, false, 'never before the call returned');
          answers.push(a);
        });
      during = false;
      const frames = await rig.frames(BOB, COPIES);
      assert.deepEqual(
        frames.map((f) => f.entryId),
        Array.from({ length: COPIES }, (_, i) => entryFor(BOB, i + 1).entryId),
      );
      const seqs = answers.map((a) => (a.kind === 'done' ? a.value.copySeq : 0));
      assert.equal(seqs.length, COPIES);
      assert.deepEqual(
        seqs,
        [...new Set(seqs)].sort((a, b) => a - b),
      );
      await rig.handOver.close();
    },
  },
  {
    name: 'a token alone says which copy it confirms, of the member on whose subject it came',
    run: async (make) => {
      const rig = await make();
      const acks = await listening(rig);
      const a = await handedOver(rig.handOver, entryFor(BOB, 1));
      const [frame] = await rig.frames(BOB, 1);
      assert.equal(frame?.token, a.stamp);
      await rig.say(EVE, encode([frame?.token]));
      await heard(acks, 1);
      assert.equal(rig.confirmations.memberOf(acks[0]?.durable ?? ''), EVE);
      assert.deepEqual([acks[0]?.seq, acks[0]?.storedNs], [a.copySeq, a.stamp]);
      await rig.handOver.close();
    },
  },
  {
    name: 'one message confirms many copies',
    run: async (make) => {
      const rig = await make();
      const acks = await listening(rig);
      const stamps: (string | undefined)[] = [];
      for (let n = 1; n <= 5; n++)
        stamps.push((await handedOver(rig.handOver, entryFor(BOB, n))).stamp);
      const frames = await rig.frames(BOB, 5);
      await rig.say(BOB, encode(frames.map((f) => f.token)));
      await heard(acks, 5);
      assert.deepEqual(
        acks.map((a) => [a.storedNs, a.payload]),
        stamps.map((s) => [s, 'ack']),
      );
      await rig.handOver.close();
    },
  },
  {
    name: 'whatever else a member writes is one ack at most that confirms nothing, and the next is heard',
    run: async (make) => {
      const rig = await make();
      const acks = await listening(rig);
      for (const [, body] of HOSTILE) await rig.say(BOB, body);
      await rig.say(BOB, encode(['', '.', 'x', '0.short', `${'z'.repeat(12)}.${'a'.repeat(22)}`]));
      await heard(acks, HOSTILE.length + 5);
      assert.deepEqual([...new Set(acks.map((a) => a.payload))], ['other']);
      const { stamp } = await handedOver(rig.handOver, entryFor(BOB, 1));
      await rig.ackNext(BOB, 1);
      await heard(acks, HOSTILE.length + 5 + 1);
      assert.deepEqual([acks.at(-1)?.storedNs, acks.at(-1)?.payload], [stamp, 'ack']);
      await rig.handOver.close();
    },
  },
  {
    name: 'a process that may not write hands nothing over and learns that its fence is lost',
    run: async (make) => {
      const rig = await make();
      await ready(rig);
      rig.forbid();
      const o = await publish(rig.handOver, entryFor(BOB, 1));
      assert.ok(o.kind === 'refused' && o.reason === 'fence-lost', JSON.stringify(o));
      assert.deepEqual(await rig.frames(BOB, 0), []);
      await rig.handOver.close();
    },
  },
];
