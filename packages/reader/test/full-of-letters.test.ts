import { beforeEach, expect, test } from 'vitest';
import { World } from './world.ts';

/** More than there are places for burials. */
const REFUSED = 40;

let w: World;
let bob: string;
let eve: string;
beforeEach(async () => {
  w = new World({ attemptsMax: 1 });
  bob = w.member('bob');
  eve = w.member('eve');
  w.dead.hasRoom = (member) => member !== bob;
  await w.boot();
  await w.attach(bob);
  await w.attach(eve);
});

const refuse = async (member: string): Promise<void> => {
  for (const c of w.handOver.of(member)) w.handOver.ack(c, { payload: 'term' });
  await w.time.advance(1_000);
};

test('what is refused by one who has no room for more dead letters stays in its store, and holds up nobody', async () => {
  for (let i = 0; i < REFUSED; i++) w.post(bob);
  await w.time.settle();
  await refuse(bob);
  w.post(eve);
  await w.time.settle();
  await refuse(eve);
  expect(w.dead.of(eve)).toHaveLength(1);
  await w.time.advance(60_000);
  expect(w.store.of(bob)).toHaveLength(REFUSED);
  expect(w.events.filter((e) => e === 'dead-letters-full')).toHaveLength(1);

  w.dead.hasRoom = () => true;
  await w.time.advance(11_000);
  expect(w.dead.of(bob)).toHaveLength(REFUSED);
  expect(w.store.of(bob)).toEqual([]);
});

test('a restart meanwhile stores none twice, and who leaves the channel has nothing left of it', async () => {
  const posts = [w.post(bob), w.post(bob)];
  await w.time.settle();
  await refuse(bob);
  await w.boot();
  await w.time.advance(11_000);
  expect(w.store.of(bob)).toHaveLength(posts.length);
  const disposed = w.reader.dispose({ member: bob, channel: 'general', reason: 'left' });
  await w.time.settle();
  expect(await disposed).toEqual({ kind: 'done', value: posts.length });
  w.dead.hasRoom = () => true;
  await w.time.advance(11_000);
  expect(w.dead.of(bob)).toEqual([]);
  expect(w.charges.rows.size).toBe(0);
});

test('a write that nobody answered for is shut out before its entry is left to wait for room', async () => {
  const fenced: boolean[] = [];
  let isOpen = false;
  const { forDaemon } = w.dead;
  w.dead.forDaemon = (holds) => {
    const port = forDaemon.call(w.dead, holds);
    return {
      open: () => {
        isOpen = false;
        return port.open();
      },
      bury: async (...letter) => {
        const o = await port.bury(...letter);
        isOpen ||= o.kind === 'unknown';
        fenced.push(!isOpen);
        return o;
      },
    };
  };
  await w.boot();
  await w.attach(bob);
  w.dead.fault = () => (fenced.length === 0 ? 'before' : undefined);
  w.post(bob);
  await w.time.settle();
  await refuse(bob);
  await w.time.advance(5_000);
  expect(w.events).toContain('dead-letters-full');
  expect([fenced[0], fenced.at(-1)]).toEqual([false, true]);
});

test('burials of one member that fail for good leave places to others', async () => {
  const w = new World({ attemptsMax: 1 });
  const [bob, eve] = [w.member('bob'), w.member('eve')];
  const port = w.dead.forDaemon(() => true);
  w.dead.forDaemon = () => ({
    open: () => port.open(),
    bury: async (letter, again) =>
      letter.entry.entry.member === bob
        ? { kind: 'unknown', cause: 'damaged' }
        : port.bury(letter, again),
  });
  await w.boot();
  for (const member of [bob, eve]) {
    for (let n = 0; n < 20; n++) w.post(member);
    await w.attach(member);
    for (const copy of w.handOver.of(member)) w.handOver.ack(copy, { payload: 'term' });
    await w.time.advance(1_000);
  }
  expect(w.dead.of(eve)).toHaveLength(20);
});
