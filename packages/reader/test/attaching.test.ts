import { done, unknown } from '@plane3/protocol';
import { MemoryDirect } from '@plane3/reader/memory';
import { expect, test, vi } from 'vitest';
import { DIRECT_COPY_FROM } from '../src/direct/tokens.ts';
import { Recaller } from '../src/recalling.ts';
import { World } from './world.ts';

const ATTACH = { mode: 'direct', forMs: 30_000, window: 64, bytes: 1 << 20 } as const;

async function world(settings: ConstructorParameters<typeof World>[0] = {}) {
  const w = new World({ ackWaitMs: 10_000, ...settings });
  await w.boot();
  const bob = w.member('bob');
  return { w, bob };
}

async function attach(w: World, member: string, o: Partial<typeof ATTACH> | object = {}) {
  const answer = w.reader.attach(member, { ...ATTACH, ...o });
  await w.time.settle();
  return answer;
}

const tokens = (w: World, member: string) => w.direct.of(member).map((f) => f.token);
const ids = (w: World, member: string) => w.direct.of(member).map((f) => f.entryId);

test('an attached member gets its backlog directly and in order, and its tokens empty the store', async () => {
  const { w, bob } = await world();
  const posts = Array.from({ length: 200 }, () => w.post(bob).entryId);
  expect(await attach(w, bob)).toMatchObject({ kind: 'done', value: { window: 64 } });
  for (let done = 0; done < 200;) {
    const mine = tokens(w, bob).slice(done);
    expect(mine.length).toBeLessThanOrEqual(64);
    done += mine.length;
    w.direct.confirm(bob, mine);
    await w.time.settle();
  }
  expect(ids(w, bob)).toEqual(posts);
  expect(w.store.of(bob)).toEqual([]);
  expect(w.handOver.history).toEqual([]);
  expect(w.reader.status()).toMatchObject({ direct: 1, handedOver: 0 });
});

test('a kill repeats four windows at most, however far removals are behind (ADR 40)', async () => {
  const { w, bob } = await world();
  w.mayLeave = () => false;
  for (let n = 0; n < 1_000; n++) w.post(bob);
  await attach(w, bob);
  for (let round = 0; round < 16; round++) {
    w.direct.confirm(bob, tokens(w, bob).slice(round * 64));
    await w.time.advance(100);
  }
  expect(ids(w, bob)).toHaveLength(4 * 64);
});

test.each(['in work', 'withheld'])(
  'what is confirmed behind an entry that is %s leaves the store as soon as anything does',
  async (why) => {
    const { w } = await world();
    w.removesMany = true;
    await w.boot();
    const ann = w.member('ann', ['general', 'other']);
    if (why === 'withheld') w.rights.set(ann, ['general']);
    const stays = w.post(ann, { channel: 'other' });
    for (let n = 0; n < 20; n++) w.post(ann);
    await attach(w, ann);
    w.direct.confirm(ann, tokens(w, ann).slice(-20));
    await w.time.advance(40);
    expect(w.store.of(ann)).toEqual([stays]);
  },
);

test('window and bytes of the attach bound what is unconfirmed, and the settings bound both', async () => {
  const { w, bob } = await world({ windowEntries: 10 });
  for (let i = 0; i < 30; i++) w.post(bob, { bytes: 100 });
  expect(await attach(w, bob, { window: 3 })).toMatchObject({ value: { window: 3 } });
  expect(tokens(w, bob)).toHaveLength(3);
  expect(await attach(w, bob, { window: 4_000 })).toMatchObject({ value: { window: 10 } });
  await w.time.settle();
  expect(tokens(w, bob)).toHaveLength(10);
  const eve = w.member('eve');
  for (let i = 0; i < 30; i++) w.post(eve, { bytes: 100 });
  await attach(w, eve, { bytes: 250 });
  expect(tokens(w, eve)).toHaveLength(2);
});

test('a token counts once, for its own member only, and a guessed one not at all', async () => {
  const { w, bob } = await world();
  const eve = w.member('eve');
  w.post(bob);
  await attach(w, bob);
  await attach(w, eve);
  const [token = ''] = tokens(w, bob);
  w.direct.confirm(eve, [token]);
  w.direct.confirm(bob, [`${token.slice(0, token.indexOf('.'))}.${'g'.repeat(22)}`]);
  // Somebody has the broker confirm it, as if it lay in the stream.
  const durable = `dlv_${bob.replaceAll('.', '-')}`;
  w.handOver.say({ durable, seq: DIRECT_COPY_FROM, storedNs: '0', payload: 'broker' });
  await w.time.settle();
  expect(w.store.of(bob)).toHaveLength(1);
  expect(tokens(w, bob)).toEqual([token]);
  const { acksIgnored } = w.reader.status().counters;
  expect(acksIgnored).toMatchObject({ 'unknown-copy': 1, 'another-copy': 1 });
  w.direct.confirm(bob, [token, token]);
  await w.time.settle();
  expect(w.store.of(bob)).toHaveLength(0);
  w.direct.confirm(bob, [token]);
  await w.time.settle();
  expect(w.reader.status().counters).toMatchObject({ confirmed: 1 });
  expect(w.reader.status().counters.acksIgnored).toMatchObject({ 'unknown-copy': 3 });
});

test('what is not confirmed within one ack wait is handed over again, and either token counts', async () => {
  const { w, bob } = await world();
  w.post(bob);
  w.post(bob);
  await attach(w, bob, { forMs: 600_000 });
  await w.time.advance(9_000);
  expect(tokens(w, bob)).toHaveLength(2);
  await w.time.advance(2_000);
  expect(w.direct.of(bob).map((f) => f.handOver)).toEqual([1, 1, 2, 2]);
  const [first = '', , , second2 = ''] = tokens(w, bob);
  w.direct.confirm(bob, [first, second2]);
  await w.time.settle();
  expect(w.store.of(bob)).toEqual([]);
  expect(w.reader.status().counters).toMatchObject({ confirmed: 2, pulledBefore: 1 });
});

test('a retraction answers only when nothing goes out any more; a token of before still counts', async () => {
  const { w, bob } = await world();
  w.post(bob);
  await attach(w, bob);
  const [token = ''] = tokens(w, bob);
  w.rights.set(bob, []);
  await w.reader.rightsChanged(bob);
  w.post(bob);
  await w.time.advance(15_000);
  expect(tokens(w, bob)).toEqual([token]);
  w.direct.confirm(bob, [token]);
  await w.time.settle();
  expect(w.reader.status().counters).toMatchObject({ pulledBefore: 1 });
  expect(w.store.of(bob)).toHaveLength(1);
});

test('detach takes everything back at once, and the next attach hands it over again', async () => {
  const { w, bob } = await world();
  for (let i = 0; i < 3; i++) w.post(bob);
  await attach(w, bob);
  const answer = w.reader.detach(bob);
  await w.time.settle();
  expect(await answer).toEqual({ kind: 'done', value: 3 });
  expect(w.reader.status()).toMatchObject({ attached: 0, direct: 0, lingering: 0 });
  w.post(bob);
  await w.time.settle();
  expect(tokens(w, bob)).toHaveLength(3);
  await attach(w, bob);
  expect(w.direct.of(bob).map((f) => f.handOver)).toEqual([1, 1, 1, 2, 2, 2, 1]);
});

test('another mode takes everything back first, both ways; nothing is in reach by two ways', async () => {
  const { w, bob } = await world();
  for (let i = 0; i < 3; i++) w.post(bob);
  await w.attach(bob);
  expect(w.handOver.of(bob)).toHaveLength(3);
  await attach(w, bob);
  expect(w.handOver.of(bob)).toEqual([]);
  expect(w.direct.of(bob).map((f) => f.handOver)).toEqual([2, 2, 2]);
  w.handOver.fault = (call) => (call === 'removeCopy' ? 'before' : undefined);
  w.post(bob);
  await w.time.settle();
  expect(tokens(w, bob)).toHaveLength(4);
  w.handOver.fault = () => undefined;
  await attach(w, bob, { mode: 'dlv' });
  expect(w.handOver.of(bob)).toHaveLength(4);
  expect(await w.confirmAll(bob)).toHaveLength(4);
  expect(w.store.of(bob)).toEqual([]);
  expect(w.reader.status().counters.takenBack).toMatchObject({ 'mode-changed': 7 });
});

test('of attaches that come together the latest decides', async () => {
  const { w, bob } = await world();
  for (let i = 0; i < 3; i++) w.post(bob);
  const all = [ATTACH, { ...ATTACH, mode: 'dlv' as const }, ATTACH].map((r) =>
    w.reader.attach(bob, r),
  );
  await w.time.settle();
  expect((await Promise.all(all)).map((o) => o.kind)).toEqual(['done', 'done', 'done']);
  expect(w.reader.status()).toMatchObject({ direct: 1, handedOver: 3 });
  expect(w.handOver.of(bob)).toEqual([]);
});

test('a mode is not changed while an old copy may still lie in reach', async () => {
  const { w, bob } = await world({ retractWaitMs: 3_000 });
  w.post(bob);
  await w.attach(bob);
  w.handOver.fault = (call) => (call === 'removeCopy' ? 'before' : undefined);
  const answer = w.reader.attach(bob, ATTACH);
  await w.time.advance(5_000);
  expect((await answer).kind).toBe('unknown');
  expect(w.direct.frames).toEqual([]);
  w.handOver.fault = () => undefined;
  await attach(w, bob);
  expect(w.direct.of(bob)).toHaveLength(1);
  expect(w.handOver.of(bob)).toEqual([]);
});

test('presence prolongs a direct attachment; a pull changes nothing while it holds, and decides once it has run out', async () => {
  const { w, bob } = await world({ detachGraceMs: 60_000 });
  await attach(w, bob, { forMs: 4_000 });
  const pull = { kind: 'present', member: bob, forMs: 60_000 } as const;
  const here = {
    kind: 'present',
    member: bob,
    forMs: 6_000,
    takes: 'direct',
  } as const;
  for (let i = 0; i < 3; i++) {
    await w.time.advance(2_000);
    w.attachments.tell(here);
    w.attachments.tell(pull);
  }
  w.post(bob);
  await w.time.settle();
  expect(w.direct.of(bob)).toHaveLength(1);
  await w.time.advance(7_000);
  w.attachments.tell(pull);
  await w.time.settle();
  expect(w.reader.status()).toMatchObject({ direct: 0, attached: 1 });
  expect(w.handOver.of(bob)).toHaveLength(1);
});

test('who comes in the place of one that took direct copies, and pulls, is served by its durable, though it says that it is there', async () => {
  const { w, bob } = await world();
  await attach(w, bob);
  w.post(bob);
  // The program with our client was killed; another one by the same name begins within its time.
  for (let s = 0; s < 40; s += 2) {
    w.attachments.tell({ kind: 'present', member: bob, forMs: 6_000 });
    w.attachments.tell({ kind: 'present', member: bob, forMs: 5_000 });
    await w.time.advance(2_000);
  }
  expect(w.handOver.of(bob)).toHaveLength(1);
  expect(w.reader.status()).toMatchObject({ direct: 0, attached: 1 });
});

test('a member that says it takes direct copies is called anew where it is not attached, and nothing is put on its durable', async () => {
  const { w, bob } = await world();
  w.post(bob);
  const here = {
    kind: 'present',
    member: bob,
    forMs: 6_000,
    takes: 'direct',
  } as const;
  w.attachments.tell(here);
  await w.time.settle();
  expect(w.direct.called).toEqual([bob]);
  expect(w.handOver.history).toEqual([]);
  await attach(w, bob);
  w.attachments.tell(here);
  await w.time.settle();
  expect(w.direct.called).toEqual([bob]);
  expect(w.direct.of(bob)).toHaveLength(1);
});

test('who goes away is detached after the grace; its durable serves it afterwards', async () => {
  const { w, bob } = await world({ detachGraceMs: 5_000 });
  w.post(bob);
  await attach(w, bob);
  w.attachments.tell({ kind: 'absent', member: bob });
  await w.time.advance(7_000);
  expect(w.reader.status()).toMatchObject({ attached: 0, lingering: 0, direct: 0 });
  await w.attach(bob);
  expect(w.handOver.of(bob).map((c) => c.handOver)).toEqual([2]);
});

test.each(['direct', 'dlv'])(
  'an attach by %s that meets the end of the grace holds, at whichever step of it',
  async (mode) => {
    for (let steps = 0; steps < 60; steps++) {
      const { w, bob } = await world({ detachGraceMs: 200, sweepMs: 100 });
      w.post(bob);
      await w.attach(bob, 50);
      let attached: Promise<unknown> | undefined;
      const attachLater = async () => {
        for (let n = 0; n < steps; n++) await undefined;
        return w.reader.attach(bob, { ...ATTACH, mode: mode === 'dlv' ? mode : 'direct' });
      };
      const { takeBack } = Recaller.prototype;
      const spy = vi.spyOn(Recaller.prototype, 'takeBack');
      spy.mockImplementation(function (this: Recaller, ...args) {
        attached ??= attachLater();
        return takeBack.apply(this, args);
      });
      await w.time.advance(1_000).finally(() => spy.mockRestore());
      expect(await attached).toMatchObject({ kind: 'done' });
      expect({ steps, attached: w.reader.status().attached }).toEqual({ steps, attached: 1 });
    }
  },
);

test('after a restart nothing is known of direct copies: each is handed over once more, old tokens confirm nothing', async () => {
  const { w, bob } = await world();
  for (let i = 0; i < 3; i++) w.post(bob);
  await attach(w, bob);
  const old = tokens(w, bob);
  w.direct = new MemoryDirect('next');
  await w.boot();
  w.direct.confirm(bob, old);
  await attach(w, bob);
  w.direct.confirm(bob, old);
  await w.time.settle();
  expect(w.store.of(bob)).toHaveLength(3);
  expect(w.direct.of(bob).map((f) => f.handOver)).toEqual([1, 1, 1]);
  w.direct.confirm(bob, tokens(w, bob));
  await w.time.settle();
  expect(w.store.of(bob)).toEqual([]);
});

test('what was confirmed in the last moments before an orderly stop stays confirmed', async () => {
  const { w, bob } = await world();
  w.removesMany = true;
  await w.boot();
  const [first] = [w.post(bob), w.post(bob), w.post(bob)];
  await attach(w, bob);
  w.direct.confirm(bob, tokens(w, bob).slice(1));
  const stopped = w.reader.stop();
  await w.time.advance(900);
  expect(await stopped).toBe(1);
  expect(w.store.of(bob)).toEqual([first]);
});

test('also where the cursor of fan-out passes it only while the reader stops', async () => {
  const { w, bob } = await world();
  w.post(bob);
  await attach(w, bob);
  w.mayLeave = () => false;
  w.direct.confirm(bob, tokens(w, bob));
  const stopped = w.reader.stop();
  w.mayLeave = () => true;
  await w.time.advance(900);
  await stopped;
  expect(w.store.of(bob)).toEqual([]);
});

test('a flood of tokens while a term begins is bounded and confirms nothing', async () => {
  const { w, bob } = await world();
  w.post(bob);
  await attach(w, bob);
  const old = tokens(w, bob);
  w.direct = new MemoryDirect('next');
  const boot = w.boot();
  for (let i = 0; i < 5; i++) await Promise.resolve();
  for (let i = 0; i < 70; i++)
    w.direct.confirm(
      bob,
      Array.from({ length: 1_000 }, (_, n) => `${n.toString(36)}.${'g'.repeat(22)}`),
    );
  w.direct.confirm(bob, old);
  await boot;
  const { counters, phase } = w.reader.status();
  expect(phase).toBe('serving');
  expect(counters.acksIgnored['unknown-copy']).toBe(1_024);
  await attach(w, bob);
  w.direct.confirm(bob, tokens(w, bob));
  await w.time.settle();
  expect(w.store.of(bob)).toEqual([]);
});

test('so is that of many members together', async () => {
  const { w } = await world();
  const all = w.members(70);
  w.direct = new MemoryDirect('next');
  const boot = w.boot();
  for (let i = 0; i < 5; i++) await Promise.resolve();
  const madeUp = Array.from({ length: 1_000 }, (_, n) => `${n.toString(36)}.${'g'.repeat(22)}`);
  for (const member of all) w.direct.confirm(member, madeUp);
  await boot;
  expect(w.reader.status().counters.acksIgnored['unknown-copy']).toBe(65_536);
});

test('a process that may not write any more ends its term and hands nothing over', async () => {
  const { w, bob } = await world();
  await attach(w, bob);
  w.direct.refusal = 'fence-lost';
  w.post(bob);
  await w.time.settle();
  expect(w.events).toContain('fence-lost');
  expect(w.direct.frames).toEqual([]);
  expect(w.reader.status().phase).toBe('ended');
});

test('while there is no room a retraction waits, and nothing goes out after its answer', async () => {
  const { w, bob } = await world();
  w.direct.room = 2;
  for (let i = 0; i < 5; i++) w.post(bob);
  void w.reader.attach(bob, ATTACH);
  await w.time.settle();
  expect(tokens(w, bob)).toHaveLength(2);
  let answered = false;
  const back = w.reader.retract(bob).then((o) => {
    answered = true;
    return o;
  });
  await w.time.settle();
  expect(answered).toBe(false);
  w.rights.set(bob, []);
  w.direct.makeRoom(100);
  await w.time.settle();
  expect((await back).kind).toBe('done');
  const sent = tokens(w, bob).length;
  await w.time.advance(30_000);
  expect(tokens(w, bob)).toHaveLength(sent);
});

test('a retired lifecycle cannot attach', async () => {
  const { w, bob } = await world();
  w.rights.retire(bob);
  expect(await attach(w, bob)).toMatchObject({ kind: 'refused', reason: 'unknown-member' });
});

test('who waits for the hand-over to a member is answered when the member says good-bye', async () => {
  const { w, bob } = await world();
  w.put(bob);
  w.store.read = () => new Promise(() => {});
  await attach(w, bob);
  let answer: string | undefined;
  void w.reader.whenHandedOver(bob, 60_000).then((o) => {
    answer = o.kind;
  });
  await w.time.settle();
  expect(answer).toBe(undefined);
  void w.reader.detach(bob);
  await w.time.settle();
  expect(answer).toBe('unknown');
});

test.each(['its rights are not proved current', 'its store cannot be read'])(
  'who waits for the hand-over to a member hears that nobody can tell what is owed while %s',
  async (why) => {
    const { w, bob } = await world();
    const told = async () => {
      const answer = w.reader.whenHandedOver(bob, 1_000);
      await w.time.settle();
      return answer;
    };
    w.put(bob);
    const read = w.store.read.bind(w.store);
    if (why.includes('rights')) w.rights.current = false;
    else w.store.read = async () => unknown('lost');
    await attach(w, bob, { forMs: 600_000 });
    expect(await told()).toEqual(done('cannot-tell'));
    w.rights.current = true;
    w.store.read = read;
    await w.time.advance(5_000);
    expect(await told()).toEqual(done(1));
  },
);

test('a pull that waits brings what comes, however long ago it was heard, also when the daemon is another one', async () => {
  const { w, bob } = await world();
  w.looksAtDurables = true;
  w.handOver.makeDurable(bob);
  // Another program pulls while the direct attachment of the one before still holds.
  await attach(w, bob);
  w.handOver.waitingPulls.set(bob, 1);
  w.attachments.tell({ kind: 'present', member: bob, forMs: 60_000 });
  for (const when of ['heard', 'before another one left', 'before this daemon']) {
    if (when === 'before another one left') w.attachments.tell({ kind: 'absent', member: bob });
    if (when === 'before this daemon') await w.boot();
    await w.time.advance(600_000);
    const e = w.post(bob);
    await w.time.settle();
    expect(w.handOver.of(bob).map((c) => c.entryId)).toContain(e.entryId);
  }
  w.handOver.waitingPulls.delete(bob);
  await w.time.advance(120_000);
  expect(w.handOver.of(bob)).toEqual([]);
});

test('a broker that lost the durables gets that of a member that takes direct copies, too', async () => {
  const { w, bob } = await world();
  w.looksAtDurables = true;
  await w.boot();
  await attach(w, bob);
  w.handOver.loseDurables();
  w.handOver.comesBack();
  await w.time.advance(2_000);
  expect(await w.handOver.durables.list()).toMatchObject({ value: new Map([[bob, {}]]) });
});
