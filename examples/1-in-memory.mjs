// The whole way of a post without a broker: a member joins, a post is copied for it while it is
// away, and is handed over when it comes back; it leaves the store only once it is confirmed.
//   node examples/1-in-memory.mjs
import { setTimeout as sleep } from 'node:timers/promises';
import { FanOut } from '@plane3/fan-out';
import {
  MemoryChat,
  MemoryCopyStore,
  MemoryDeadPosts,
  MemoryInbox,
  MemoryPostSource,
} from '@plane3/fan-out/memory';
import { done, lifecycleKey } from '@plane3/protocol';
import { Reader } from '@plane3/reader';
import {
  MemoryAttachments,
  MemoryEntryStore,
  MemoryHandOver,
  MemoryRights,
} from '@plane3/reader/memory';
import { Registry } from '@plane3/registry';
import { MemoryMembers, MemoryMembershipStore } from '@plane3/registry/memory';

const PREFIX = 'cotal.main';
const bob = { owner: 'local', actor: 'bob', uid: 'b'.repeat(26) };
const member = lifecycleKey(bob);

const clock = { monotonicMs: () => performance.now(), wallMs: () => Date.now() };
const timers = {
  after(ms, run) {
    const timer = setTimeout(run, ms);
    return () => clearTimeout(timer);
  },
  soon: queueMicrotask,
};

// What a broker would keep.
const chat = new MemoryChat(PREFIX);
const inbox = new MemoryInbox();
const entries = new MemoryEntryStore();
const handOver = new MemoryHandOver();
const rights = new MemoryRights();
rights.set(member, ['team']);

// Who is owed what.
const registry = new Registry(
  {
    store: new MemoryMembershipStore(new MemoryMembers()),
    frontier: {
      read: async () => done({ incarnation: chat.incarnation, seq: chat.lastSeq }),
      ageBehind: async () => done(undefined),
      lastLeftOf: async ({ seq }) => done({ seq, isLost: false }),
    },
    position: { decided: () => ({ incarnation: chat.incarnation, seq: fanOut.decided() ?? 0 }) },
    // Nobody here joins late or leaves. Where they do, these two must copy what is owed and take back what is out,
    // as in the daemon's `registry-part.ts`: like this a leave would leave copies readable.
    catchUp: { copy: async () => done({}) },
    boundary: { close: async () => done({ disposed: 0 }) },
    rights: { ask: async () => 'allow' },
    clock,
    timers,
  },
  'example',
);

// Each post becomes one stored copy for each member.
const fanOut = new FanOut(
  {
    source: new MemoryPostSource(chat),
    store: new MemoryCopyStore(inbox),
    dead: new MemoryDeadPosts(),
    directory: {
      classOf: () => 'durable',
      wasLive: () => false,
      membersOf: (channel, seq) => registry.membersOf(channel, seq),
      resolveMention: () => 'none',
      mayRead: () => false,
      isCurrent: () => registry.isCurrent(),
    },
    losses: { note: (_, onAnswer) => onAnswer({ kind: 'stored', storeSeq: 1, duplicate: false }) },
    clock,
    timers,
  },
  { prefix: PREFIX },
);

// Hands it over while the member is there and may read it.
const attachments = new MemoryAttachments();
const reader = new Reader({
  store: entries,
  handOver: handOver.forDaemon(),
  confirmations: handOver.confirmations,
  attachments,
  rights,
  memberships: {
    generationState: (m) => {
      const { state, interval } = registry.generationState(
        m.member,
        m.channel,
        m.generation,
        m.incarnation,
      );
      return state === 'active' ? { kind: 'open', ...interval } : { kind: 'unknown' };
    },
  },
  progress: { mayLeaveStore: () => true },
  clock,
  timers,
});
fanOut.onStored((copy) => reader.noteStored(entries.put(copy)));

const good = (what, outcome) => {
  if (outcome.kind !== 'done') throw new Error(`${what}: ${JSON.stringify(outcome)}`);
  return outcome.value;
};
good('registry', await registry.start());
good('fan-out', await fanOut.start({ fenceSeq: inbox.raiseFence(), incarnation: 'example' }));
good('reader', await reader.start({ fenceSeq: handOver.fence, incarnation: 'example' }));

const joined = await registry.join({ lifecycle: bob, channel: 'team' });
if (!joined.ok) throw new Error(joined.message);
console.log(`bob joined after post ${joined.data.joinCursor} and goes away`);
chat.publish(
  `${PREFIX}.chat.local.alice.team`,
  new TextEncoder().encode(
    JSON.stringify({
      id: '1',
      ts: Date.now(),
      space: 'main',
      from: { id: 'local.alice', name: 'alice' },
      channel: 'team',
      parts: [{ kind: 'text', text: 'ready when you are' }],
    }),
  ),
);

const until = async (what, met) => {
  for (let i = 0; !met(); i++) {
    if (i === 500) throw new Error(`not seen within 5 s: ${what}`);
    await sleep(10);
  }
};
await until('a stored copy', () => entries.of(member).length === 1);
console.log(
  `waits for bob: ${entries.of(member).length}, within its reach: ${handOver.of(member).length}`,
);

attachments.tell({ kind: 'present', member, forMs: 60_000 });
await until('a copy within reach', () => handOver.of(member).length === 1);
const [copy] = handOver.of(member);
console.log(`bob is back and reads ${new TextDecoder().decode(copy.body)}`);

handOver.ack(copy);
await until('an empty store', () => entries.of(member).length === 0);
console.log('confirmed: nothing is left in the store');

await Promise.all([reader.stop({ retract: true }), fanOut.stop(), registry.stop()]);
