import { entryId, MENTION_GENERATION } from '@plane3/protocol';
import { payloadOf } from '@plane3/reader';
import {
  chargeStoreContract,
  type DirectRig,
  deadLettersContract,
  directContract,
  entryStoreContract,
  type HandOverRig,
  handOverCases,
  type StoreRig,
} from '@plane3/reader/contract';
import {
  MemoryCharges,
  MemoryDeadLetters,
  MemoryDirect,
  MemoryEntryStore,
  MemoryHandOver,
} from '@plane3/reader/memory';
import { describe, test } from 'vitest';

async function makeStore(): Promise<StoreRig> {
  const store = new MemoryEntryStore();
  return {
    store,
    put: async ({ member, seq, kind = 'durable', ...o }) => {
      const generation = kind === 'mention' ? MENTION_GENERATION : 1;
      const entry = { member, incarnation: 'chat1', seq, generation };
      return store.put({
        entry,
        entryId: entryId(entry),
        channel: o.channel ?? 'general',
        kind,
        from: 'local.sender',
        body: o.body ?? new Uint8Array(1),
        bodyBytes: o.body?.length ?? 1,
        storedAt: 0,
        ...(o.signature === undefined ? {} : { signature: o.signature }),
      }).storeSeq;
    },
  };
}

async function makeHandOver(): Promise<HandOverRig> {
  const handOver = new MemoryHandOver();
  const acked = new Set<number>();
  return {
    handOver,
    confirmations: handOver.confirmations,
    newFence: async () => ++handOver.fence,
    ackNext: async (member, count, body = '') => {
      const payload = payloadOf(new TextEncoder().encode(body));
      for (const c of handOver
        .of(member)
        .filter((x) => !acked.has(x.copySeq))
        .slice(0, count)) {
        acked.add(c.copySeq);
        handOver.ack(c, { payload, detail: body.slice('+TERM '.length) });
      }
    },
  };
}

/** Room for a few copies at a time. */
class Narrow extends MemoryDirect {
  override whenRoom(run: () => void): void {
    super.whenRoom(run);
    setImmediate(() => this.makeRoom(7));
  }
}

async function makeDirect(): Promise<DirectRig> {
  const direct = new Narrow();
  direct.room = 7;
  let acked = 0;
  return {
    handOver: direct.handOver,
    confirmations: direct.confirmations,
    newFence: async () => 1,
    ackNext: async (member, count) => {
      const tokens = direct.of(member).slice(acked, acked + count);
      acked += count;
      direct.confirm(
        member,
        tokens.map((f) => f.token),
      );
    },
    frames: async (member, count) => {
      while (direct.of(member).length < count) await new Promise((ok) => setImmediate(ok));
      return direct.of(member);
    },
    say: async (member, body) => direct.say(member, body),
    forbid: () => {
      direct.refusal = 'fence-lost';
    },
  };
}

describe('entry store in memory', () => {
  test.each(entryStoreContract)('$name', ({ run }) => run(makeStore));
});
describe('failures of entries in memory', () => {
  test.each(chargeStoreContract)('$name', ({ run }) =>
    run(async () => {
      const charges = new MemoryCharges();
      return { daemon: () => charges.forDaemon() };
    }),
  );
  test.each(deadLettersContract)('$name', ({ run }) =>
    run(async () => {
      const dead = new MemoryDeadLetters();
      let holder = 0;
      return {
        daemon: () => {
          const me = ++holder;
          return dead.forDaemon(() => me === holder);
        },
        letters: async (member) =>
          dead.of(member).map((l) => [l.entry.entryId, l.entry.body.length] as const),
      };
    }),
  );
});
describe('hand-over in memory', () => {
  test.each(handOverCases('stored'))('$name', ({ run }) => run(makeHandOver));
});
describe('direct hand-over in memory', () => {
  test.each(handOverCases('sent'))('$name', ({ run }) => run(makeDirect));
  test.each(directContract)('$name', ({ run }) => run(makeDirect));
});
