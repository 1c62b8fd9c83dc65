import { JetStreamApi, type Link, type LinkEvent, Publisher } from '@plane3/link';
import type { Member } from '@plane3/member';
import { handOverDurable } from '@plane3/protocol';
import { eventually, liveObjects, type NatsProc, startNats } from '@plane3/testkit';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import {
  ALICE,
  type Daemon,
  handOver,
  messageOf,
  NAMES,
  openAlice,
  openTestLink,
  postAs,
  provision,
  startDaemon,
} from './world.ts';

const NOTHING = { items: [], slice: undefined, mail: 'unknown' };

let broker: NatsProc;
let link: Link;
let publisher: Publisher;
let daemon: Daemon;
let alice: Member;
beforeEach(async () => {
  broker = await startNats();
  link = await openTestLink(broker, 'world');
  publisher = new Publisher(link);
  await provision(link);
  daemon = await startDaemon(link);
  alice = await openAlice(link);
  await alice.receive();
});
afterEach(async () => {
  await alice.close();
  publisher.close();
  await link.close();
  await broker.stop();
});

test('a member that cannot be opened closes the connection that it has made', async () => {
  const events: string[] = [];
  const opening = openAlice(link, {
    lifecycle: { ...ALICE, actor: 'with blank' },
    link: {
      name: 'own',
      servers: [broker.url],
      transport: { kind: 'plain' },
      onEvent: (e: LinkEvent) => void events.push(e.kind),
    },
  });
  await expect(opening).rejects.toThrow();
  expect(events.at(-1)).toBe('closed');
});

describe('a member that is closed', () => {
  test('is so for whoever has waited for a close, the second too', async () => {
    const first = vi.fn();
    void alice.close().then(first);
    await alice.close();
    expect(first).toHaveBeenCalled();
  });

  test('begins no handler, which would keep its process alive', async () => {
    await alice.close();
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    alice.handle(() => {});
    await alice.receive();
    const timers = vi.getTimerCount();
    vi.useRealTimers();
    expect(timers).toBe(0);
  });

  /** An owed post and a live one wait in the mailbox. */
  async function fill(): Promise<void> {
    const text = 'x'.repeat(1_000);
    await alice.join('talk');
    await postAs(publisher, messageOf({ channel: 'talk', text }));
    await handOver(link, messageOf({ text }), { seq: 1 });
    await alice.receive({ maxBytes: 256 }); // a first slice takes nothing
    await expect.poll(() => alice.state().waiting).toMatchObject({ durable: 1, live: 1 });
  }

  test.each([{}, { peek: true }, { maxBytes: 256 }, { waitMs: 600_000 }])(
    'gives a read of %o nothing',
    async (options) => {
      await fill();
      await alice.close();
      expect(await alice.receive(options)).toMatchObject(NOTHING);
    },
  );

  test('gives nothing to a read that was under way: the next process has it', async () => {
    await fill();
    const read = alice.receive();
    await alice.close();
    expect(await read).toMatchObject(NOTHING);
    alice = await openAlice(link);
    expect((await alice.receive({ waitMs: 20_000 })).items).toMatchObject([{ seq: 1 }]);
  });

  test('asks nobody, and leaves no subscription on the connection of its host', async () => {
    const unread = await openAlice(link);
    await unread.close();
    const used = [vi.spyOn(link, 'subscribe'), vi.spyOn(link, 'publish')];
    await unread.receive();
    for (const spy of used) expect(spy).not.toHaveBeenCalled();
  });

  test('is not kept from closing by a host that reads in a loop', async () => {
    let isClosed = false;
    const closed = alice.close().then(() => {
      isClosed = true;
    });
    for (let n = 0; n < 100_000 && !isClosed; n++) await alice.receive();
    expect(isClosed).toBe(true);
    await closed;
  });
});

describe('a read that is aborted', () => {
  test('before it has asked the daemon does not say "no mail"', async () => {
    await daemon.server.stop();
    expect(await alice.receive({ signal: AbortSignal.abort() })).toMatchObject(NOTHING);
  });

  test('while it waits does not say it by the answer of before', async () => {
    const stop = new AbortController();
    const read = alice.receive({ waitMs: 600_000, signal: stop.signal });
    const api = new JetStreamApi(link);
    await eventually(async () => {
      const info = await api.consumerInfo(NAMES.streams.dlv, handOverDurable(ALICE));
      return info.kind === 'done' && info.value.num_waiting === 1;
    });
    await daemon.server.stop();
    stop.abort();
    expect(await read).toMatchObject(NOTHING);
  });

  test('gives what is there, and is no fault of the hand-over', async () => {
    await handOver(link, messageOf({}), { seq: 1 });
    const signal = AbortSignal.abort();
    expect((await alice.receive({ signal })).items).toHaveLength(1);
    await alice.receive({ signal });
    expect(alice.state().receiving.state).toBe('ready');
  });
});

test('reads that wait in vain while the broker is away leave nothing behind', async () => {
  await broker.kill();
  await eventually(() => !link.connected);
  const reads = 500;
  const objectsAfterReads = async (): Promise<number> => {
    await Promise.all(Array.from({ length: reads }, () => alice.receive({ waitMs: 600 })));
    return liveObjects();
  };
  const before = await objectsAfterReads();
  expect((await objectsAfterReads()) - before).toBeLessThan(reads);
});
