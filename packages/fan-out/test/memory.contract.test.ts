import {
  copyStoreContract,
  deadPostsContract,
  gapStoreContract,
  postSourceContract,
} from '@plane3/fan-out/contract';
import {
  MemoryChat,
  MemoryCopyStore,
  MemoryDeadPosts,
  MemoryGapStore,
  MemoryInbox,
  MemoryPostSource,
} from '@plane3/fan-out/memory';
import { describe, expect, test } from 'vitest';
import { PREFIX } from './world.ts';

describe('the channel stream in memory', () => {
  for (const c of postSourceContract) {
    test(c.name, () =>
      c.run(async () => {
        const chat = new MemoryChat(PREFIX);
        chat.perSubjectMax = 5;
        return {
          source: new MemoryPostSource(chat),
          prefix: PREFIX,
          publish: async (subject, text, brokerHeaders = []) =>
            chat.publish(subject, new TextEncoder().encode(text), { brokerHeaders }),
          purge: async () => chat.evictThrough(chat.lastSeq),
          recreate: async () => chat.recreate('b2'),
        };
      }),
    );
  }

  // Else the end of a purge passes for one sender's loss, and the wrong channel is told.
  test('begins where a broker’s would, however often and far it is evicted', () => {
    const chat = new MemoryChat(PREFIX);
    for (let i = 0; i < 5; i++) chat.publish(`${PREFIX}.chat.local.alice.team`, new Uint8Array());
    const firstSeqs = [3, 1, 9, 0].map((seq) => {
      chat.evictThrough(seq);
      return chat.firstSeq;
    });
    expect(firstSeqs).toEqual([4, 4, 6, 6]);
  });
});

describe('the member store in memory', () => {
  for (const c of copyStoreContract) {
    test(c.name, () =>
      c.run(async () => {
        const inbox = new MemoryInbox();
        inbox.bytesMax = 64 * 1024;
        return {
          store: new MemoryCopyStore(inbox),
          raiseFence: async () => inbox.raiseFence(),
          remove: async (storeSeq) => inbox.remove(storeSeq),
        };
      }),
    );
  }
});

describe('the rows of lost posts in memory', () => {
  for (const c of gapStoreContract) test(c.name, () => c.run(async () => new MemoryGapStore()));
});

describe('the dead posts in memory', () => {
  for (const c of deadPostsContract) test(c.name, () => c.run(async () => new MemoryDeadPosts()));
});
