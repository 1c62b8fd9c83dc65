import { done, refused, unknown } from '@plane3/protocol';
import { beforeEach, expect, test } from 'vitest';
import { World } from './world.ts';

const ACK_WAIT_MS = 60_000;
let w: World;
let bob: string;
beforeEach(async () => {
  w = new World({ windowEntries: 4, pageEntries: 8 });
  bob = w.member('bob');
  await w.boot();
});
const answer = async <T>(p: Promise<T>): Promise<T> => {
  await w.time.settle();
  return p;
};
const counters = () => w.reader.status().counters;

test('S7, S169: kill at hand-over: the next daemon adopts, a late ack counts, nothing is handed over twice', async () => {
  await w.attach(bob);
  for (let i = 0; i < 3; i++) w.post(bob);
  await w.time.settle();
  const copies = w.handOver.of(bob);
  await w.boot();
  await w.attach(bob);
  expect(counters().handedOver).toBe(0);
  expect(w.reader.status()).toMatchObject({ handedOver: 3 });
  for (const c of copies) w.handOver.ack(c);
  await w.time.settle();
  expect(w.store.of(bob)).toEqual([]);
});

test.each(['tokens', 'broker', 'other', 'nak', 'progress'] as const)(
  'I20 a confirm during a start counts behind a flood of other acks: %s',
  async (kind) => {
    const eve = w.member('eve');
    await w.attach(bob, 5_000);
    w.post(bob);
    await w.time.settle();
    const [copy] = w.handOver.of(bob);
    if (copy === undefined) throw new Error('no copy');
    await w.reader.stop({ retract: false });
    // The last step of a start: it listens, and has looked at the durables.
    const forDaemon = w.dead.forDaemon.bind(w.dead);
    w.dead.forDaemon = (...of) => {
      const port = forDaemon(...of);
      const open = port.open.bind(port);
      port.open = () => {
        for (let i = 0; i < 65_536; i++)
          if (kind === 'tokens') w.direct.confirm(eve, ['x']);
          else w.handOver.ack({ ...copy, copySeq: 0, storedNs: '1' }, { payload: kind });
        w.handOver.ack(copy);
        return open();
      };
      return port;
    };
    await w.boot();
    await w.time.advance(100);
    expect(w.store.of(bob)).toEqual([]);
  },
);

test('I17: what was confirmed while no daemon listened is confirmed by the floor, the rest stays', async () => {
  w.handOver.makeDurable(bob);
  await w.attach(bob);
  const posts = Array.from({ length: 4 }, () => w.post(bob));
  await w.time.settle();
  const [first, second] = w.handOver.of(bob);
  if (first === undefined || second === undefined) throw new Error('no copies');
  w.handOver.ack(first, { heard: false });
  w.handOver.ack(second, { heard: false });
  await w.boot();
  await w.time.advance(1_000);
  expect(w.store.of(bob).map((e) => e.entryId)).toEqual(posts.slice(2).map((e) => e.entryId));
  expect(counters()).toMatchObject({ confirmedAtStart: 2, adopted: 2, confirmed: 2 });
  expect(w.handOver.of(bob)).toHaveLength(2);
});

test.each(['no daemon listened', 'the connection was away'])(
  'S129 what was refused while %s is refused, and no more than that',
  async (when) => {
    w.settings = { ...w.settings, attemptsMax: 2 };
    await w.boot();
    w.handOver.makeDurable(bob);
    await w.attach(bob);
    const [bad, good] = [w.post(bob), w.post(bob)];
    await w.time.settle();
    for (let attempt = 1; attempt <= 2; attempt++) {
      for (const c of w.handOver.of(bob))
        if (c.entryId !== bad.entryId) w.handOver.ack(c, { heard: false });
        else w.handOver.ack(c, { payload: 'term', detail: 'no such tool', heard: false });
      w.journal.note = undefined; // it is not this entry that ends the daemon
      if (when === 'no daemon listened') await w.boot();
      else w.handOver.comesBack();
      await w.attach(bob);
      await w.time.settle();
      expect(w.store.of(bob)).toEqual(attempt === 1 ? [bad] : []);
      await w.time.advance(2_000);
    }
    const charge = { attempts: 2, reason: 'refused', detail: 'no such tool' };
    expect(w.dead.of(bob)).toMatchObject([{ entry: bad, charge }]);
    expect(w.handOver.history.filter((c) => c.entryId === good.entryId)).toHaveLength(1);
  },
);

test.each(['no daemon listened', 'the connection was away'])(
  'where nobody can say what was refused while %s all of it comes again',
  async (when) => {
    w.handOver.makeDurable(bob);
    await w.attach(bob);
    const posts = [w.post(bob), w.post(bob)];
    await w.time.settle();
    const [bad, good] = w.handOver.of(bob);
    if (bad === undefined || good === undefined) throw new Error('no copies');
    w.handOver.ack(bad, { payload: 'term', heard: false });
    w.handOver.ack(good, { heard: false });
    w.handOver.keptAckOf = async () => done(undefined);
    if (when === 'no daemon listened') await w.boot();
    else w.handOver.comesBack();
    await w.attach(bob);
    await w.time.advance(1_000);
    expect(w.store.of(bob)).toEqual(posts);
    expect(w.handOver.history.map((c) => c.handOver)).toEqual([1, 1, 2, 2]);
  },
);

test.each(['no daemon listened', 'the connection was away'])(
  'I17: what was said while %s counts also behind a copy that is still in work',
  async (when) => {
    w.handOver.makeDurable(bob);
    await w.attach(bob);
    const [inWork, good, bad, untaken] = Array.from({ length: 4 }, () => w.post(bob));
    await w.time.settle();
    for (const c of w.handOver.of(bob).slice(1, 3))
      w.handOver.ack(c, { payload: c.entryId === good?.entryId ? 'ack' : 'term', heard: false });
    if (when === 'no daemon listened') await w.boot();
    else w.handOver.comesBack();
    await w.attach(bob);
    await w.time.advance(3_000);
    expect(w.store.of(bob)).toEqual([inWork, bad, untaken]);
    expect(w.handOver.history.slice(4).map((c) => c.entryId)).toEqual([bad?.entryId]);
  },
);

test.each(['a daemon listens', 'the next one starts'])(
  'what somebody has the broker confirm in a member’s place while %s comes again',
  async (when) => {
    w.handOver.makeDurable(bob);
    await w.attach(bob);
    const post = w.post(bob);
    await w.time.settle();
    const copies = w.handOver.of(bob);
    const forge = (): void => {
      for (const c of copies.splice(0)) w.handOver.ack(c, { payload: 'broker' });
    };
    if (when === 'a daemon listens') {
      forge();
      await w.time.settle();
    } else {
      await w.reader.stop({ retract: false });
      const floorOf = w.handOver.floorOf.bind(w.handOver);
      w.handOver.floorOf = (member) => {
        forge();
        return floorOf(member);
      };
      await w.boot();
      await w.attach(bob);
    }
    await w.time.settle();
    expect(w.store.of(bob)).toEqual([post]);
    expect(w.handOver.of(bob).map((c) => c.handOver)).toEqual([2]);
    await w.boot();
    expect(w.store.of(bob)).toEqual([post]);
  },
);

test.each(['no daemon listened', 'the connection was away'])(
  'what somebody had the broker confirm in a member’s place while %s comes again at once, and nothing else',
  async (when) => {
    w.handOver.makeDurable(bob);
    await w.attach(bob);
    const [forged] = [w.post(bob), w.post(bob)];
    await w.time.settle();
    for (const c of w.handOver.of(bob))
      w.handOver.ack(c, { payload: c.entryId === forged.entryId ? 'broker' : 'ack', heard: false });
    if (when === 'no daemon listened') await w.boot();
    else w.handOver.comesBack();
    await w.attach(bob);
    await w.time.advance(1_000);
    expect(w.store.of(bob)).toEqual([forged]);
    expect(w.handOver.of(bob).map((c) => c.handOver)).toEqual([2]);
  },
);

test.each([
  ...[0, 1, 3].map((lost) => ({ lost, members: 1 })),
  ...[5, 30, 45, 60].map((lost) => ({ lost, members: 20 })),
])(
  'the last $lost copies of $members members, which the broker has lost, come again at its return, and no others',
  async ({ lost, members }) => {
    const all = Array.from({ length: members }, (_, i) => w.member(`m${i}`));
    for (const member of all) {
      w.handOver.makeDurable(member);
      await w.attach(member);
    }
    const rounds: string[][] = [];
    while (rounds.length < 3) {
      rounds.push(all.map((member) => w.post(member).entryId));
      await w.time.settle();
    }
    const copies = rounds.flat().length;
    w.handOver.loseEnd(copies - lost);
    w.handOver.comesBack();
    await w.time.advance(1_000);
    for (const [i, member] of all.entries())
      expect(w.handOver.of(member).map((c) => c.entryId)).toEqual(rounds.map((r) => r[i]));
    expect(w.handOver.history).toHaveLength(copies + lost);
  },
);

test('what is refused while a daemon starts is refused, though the broker has not noted it yet', async () => {
  w.handOver.makeDurable(bob);
  await w.attach(bob);
  const bad = w.post(bob);
  await w.time.settle();
  await w.reader.stop({ retract: false });
  const copies = w.handOver.of(bob);
  const floorOf = w.handOver.floorOf.bind(w.handOver);
  w.handOver.floorOf = (member) => {
    for (const c of copies.splice(0)) w.handOver.ack(c, { payload: 'term' });
    return floorOf(member);
  };
  w.handOver.keptAckOf = async () => done(undefined);
  await w.boot();
  await w.time.settle();
  expect(w.store.of(bob)).toEqual([bad]);
  expect(w.charges.rows.get(bob)).toMatchObject([{ attempts: 1, reason: 'refused' }]);
});

test('a floor that a purge has moved confirms nothing', async () => {
  w.handOver.makeDurable(bob);
  await w.attach(bob);
  w.post(bob);
  await w.time.settle();
  w.handOver.copies.clear();
  await w.boot();
  expect(w.store.of(bob)).toHaveLength(1);
  await w.attach(bob);
  expect(w.handOver.of(bob)).toHaveLength(1);
});

test.each(['a purge', "another entry's copy in its place"])(
  '%s between the floor and the look at the copy confirms nothing',
  async (what) => {
    w.handOver.makeDurable(bob);
    await w.attach(bob);
    w.post(bob);
    await w.time.settle();
    const [copy] = w.handOver.of(bob);
    if (copy === undefined) throw new Error('no copy');
    w.handOver.ack(copy, { payload: 'broker', heard: false }); // moves the floor
    const floorOf = w.handOver.floorOf.bind(w.handOver);
    w.handOver.floorOf = async (member) => {
      const floor = await floorOf(member);
      if (what === 'a purge') w.handOver.copies.clear();
      else w.handOver.copies.set(copy.copySeq, { ...copy, entryId: `${copy.entryId}9` });
      return floor;
    };
    await w.boot();
    await w.time.advance(1_000);
    expect(w.store.of(bob)).toHaveLength(1);
  },
);

test('a copy without an entry, left by a crash, is removed at start', async () => {
  await w.attach(bob);
  const e = w.post(bob);
  await w.time.settle();
  w.store.entries.delete(e.storeSeq);
  await w.boot();
  await w.time.advance(1_000);
  expect(w.handOver.copies.size).toBe(0);
  expect(counters().orphansRemoved).toBe(1);
});

test('a copy without an entry does not have the start read what waits behind it', async () => {
  await w.attach(bob);
  const posts = Array.from({ length: 80 }, () => w.post(bob));
  await w.time.settle();
  const [, second] = posts;
  if (second === undefined) throw new Error('no post');
  w.store.entries.delete(second.storeSeq);
  let reads = 0;
  w.store.fault = (call) => {
    if (call === 'read') reads++;
    return undefined;
  };
  await w.boot();
  expect(reads).toBe(1);
  expect(counters()).toMatchObject({ adopted: 3, orphansRemoved: 1 });
});

test('S138: a new durable gives out nothing that was confirmed, whenever the old one was lost', async () => {
  w.mayLeave = () => false;
  w.handOver.makeDurable(bob);
  await w.attach(bob);
  const [, , third] = [w.post(bob), w.post(bob), w.post(bob)];
  await w.time.settle();
  for (const c of w.handOver.of(bob)) if (c.entryId !== third.entryId) w.handOver.ack(c);
  await w.time.advance(500); // long enough to be written down
  w.handOver.loseDurables();
  await w.boot();
  await w.attach(bob);
  expect(w.handOver.givenAnew.map((c) => c.entryId)).toEqual([third.entryId]);
  expect(counters().confirmedAtStart).toBe(2);
  // And in service, of an entry whose removal is not answered.
  w.store.fault = (call) => (call === 'remove' ? 'before' : undefined);
  w.mayLeave = () => true;
  for (const c of w.handOver.of(bob)) w.handOver.ack(c);
  w.handOver.loseDurables();
  await w.attach(bob);
  await w.time.advance(10_000);
  expect(w.handOver.givenAnew).toHaveLength(1);
});

test('what may not be read any more is taken back at start, before the start is answered', async () => {
  await w.attach(bob);
  w.post(bob);
  await w.time.settle();
  w.rights.set(bob, []);
  await w.boot();
  expect(w.handOver.copies.size).toBe(0);
  expect(w.store.of(bob)).toHaveLength(1);
});

test('a lost fence ends everything at once and says so; a new term goes on', async () => {
  await w.attach(bob);
  w.handOver.fence++;
  w.post(bob);
  await w.time.settle();
  expect(w.events.at(-1)).toBe('fence-lost');
  expect(w.reader.status().phase).toBe('ended');
  expect(await w.reader.retract(bob)).toMatchObject({ kind: 'refused', reason: 'not-started' });
  const again = w.reader.start({ fenceSeq: w.handOver.fence, incarnation: 'dx' });
  await answer(again);
  await w.attach(bob);
  expect(w.handOver.of(bob)).toHaveLength(1);
});

test('a recreated hand-over stream is noticed within a sweep', async () => {
  await w.attach(bob);
  w.handOver.created = 'stream-2';
  await w.time.advance(2_000);
  expect(w.events.at(-1)).toBe('hand-over-recreated');
});

test('a publish nobody can answer for is repeated under the same id and stored once', async () => {
  await w.attach(bob);
  const faults = ['before', 'after', 'before'] as const;
  let n = 0;
  w.handOver.fault = (call) => (call === 'publish' ? faults[n++] : undefined);
  w.post(bob);
  await w.time.advance(2_000);
  expect(w.handOver.history).toHaveLength(1);
  expect(w.handOver.of(bob)).toMatchObject([{ handOver: 1 }]);
  expect(counters()).toMatchObject({ handedOver: 1, burnt: 0 });
});

test('a count that the duplicate window has swallowed is passed over for the next one', async () => {
  w = new World({ windowEntries: 4, lateAcksMax: 1 });
  bob = w.member('bob');
  await w.boot();
  w.post(bob);
  w.post(bob);
  await w.attach(bob, 1_000);
  await w.time.advance(3_000 + ACK_WAIT_MS);
  expect(w.reader.status().lingering).toBe(0);
  // What happened to the first one is forgotten by now.
  await w.attach(bob);
  expect(w.handOver.of(bob)).toMatchObject([{ handOver: 2 }, { handOver: 2 }]);
  expect(counters()).toMatchObject({ burnt: 1, handedOver: 4, redelivered: 2 });
});

test('a burnt count is no way around the rights: the next one is judged anew', async () => {
  w = new World({ windowEntries: 4, lateAcksMax: 1 });
  bob = w.member('bob');
  await w.boot();
  w.post(bob);
  w.post(bob);
  await w.attach(bob, 1_000);
  await w.time.advance(3_000 + ACK_WAIT_MS);
  const readCopy = w.handOver.readCopy.bind(w.handOver);
  w.handOver.readCopy = (copySeq) => {
    w.rights.set(bob, []);
    return readCopy(copySeq);
  };
  await w.attach(bob);
  expect(counters().burnt).toBe(1);
  expect(w.handOver.history.filter((c) => c.handOver > 1)).toHaveLength(1);
});

test('a question of the start that nobody answers in time is asked again; a broker that is away ends it', async () => {
  w.post(bob);
  let unanswered = 2;
  w.handOver.fault = (call) => (call === 'open' && unanswered-- > 0 ? 'before' : undefined);
  await w.boot();
  await w.attach(bob);
  expect(w.handOver.of(bob)).toHaveLength(1);
  w.handOver.fault = (call) => (call === 'open' ? 'before' : undefined);
  await expect(w.boot()).rejects.toThrow('unknown');
  expect(w.reader.status()).toMatchObject({ handedOver: 0 });
});

test.each(['the floor', 'an ack'])(
  'a copy that the broker lost, whose sequence another one has now, is not confirmed by %s of that one',
  async (by) => {
    w.handOver.makeDurable(bob);
    await w.attach(bob);
    const e = w.post(bob);
    await w.time.settle();
    const [lost] = w.handOver.of(bob);
    if (lost === undefined) throw new Error('no copy');
    const other = { ...lost, entryId: `${lost.entryId}9`, storedNs: `${lost.storedNs}1` };
    if (by === 'the floor') {
      // Eve's: bob's durable has nothing to give out any more, so its floor lies behind it.
      w.handOver.copies.set(lost.copySeq, { ...other, member: w.member('eve') });
      w.handOver.comesBack();
    } else {
      w.handOver.copies.set(lost.copySeq, other);
      w.handOver.ack(other);
    }
    await w.time.advance(5_000);
    expect(w.store.of(bob).map((s) => s.entryId)).toEqual([e.entryId]);
  },
);

test('a confirmation that was written down stays so until its entry is out of the store', async () => {
  w.mayLeave = () => false;
  await w.attach(bob);
  w.post(bob);
  await w.time.settle();
  for (const c of w.handOver.of(bob)) w.handOver.ack(c);
  await w.time.advance(500);
  const remove = w.store.remove.bind(w.store);
  w.store.remove = () => new Promise(() => {});
  w.mayLeave = () => true;
  await w.time.advance(2_000);
  w.store.remove = remove;
  w.handOver.loseDurables(); // else their floors would tell
  await w.boot();
  await w.time.advance(1_000);
  expect(w.store.of(bob)).toEqual([]);
  expect(counters().confirmedAtStart).toBe(1);
});

test('the copies of an earlier daemon are as old as they are: what the stream lets go is handed over again', async () => {
  await w.attach(bob);
  w.post(bob);
  await w.time.settle();
  const [copy] = w.handOver.of(bob);
  if (copy === undefined) throw new Error('no copy');
  const storedMs = Number(copy.storedNs) / 1e6;
  w.time.wallMs = () => storedMs + w.time.monotonicMs();
  await w.time.advance(1.9 * ACK_WAIT_MS);
  await w.boot();
  await w.attach(bob);
  w.handOver.copies.clear();
  await w.time.advance(ACK_WAIT_MS / 2);
  expect(w.handOver.of(bob)).toMatchObject([{ handOver: 2 }]);
});

test('a start that is given up in its last moments leaves nothing open', async () => {
  const open = w.attachments.open.bind(w.attachments);
  let opened = 0;
  w.attachments.open = async (onNews) => {
    const o = await open(onNews);
    opened++;
    await w.reader.stop({ retract: false });
    return o.kind === 'done' ? done(() => void opened--) : o;
  };
  await expect(w.boot()).rejects.toThrow('ended while it began');
  expect(opened).toBe(0);
});

test.each(['floorOf', 'keptAckOf', 'read'] as const)(
  'no daemon serves beside copies that it could not take over: %s is refused',
  async (call) => {
    w.handOver.makeDurable(bob);
    await w.attach(bob);
    const post = w.post(bob);
    await w.time.settle();
    for (const copy of w.handOver.of(bob)) w.handOver.ack(copy, { heard: false });
    await w.reader.stop({ retract: false }); // it would find that ack itself
    const refuse = async () => refused('permission-denied', call);
    if (call === 'read') w.store.read = refuse;
    else w.handOver[call] = refuse;
    await Promise.all([
      expect(w.boot()).rejects.toThrow('permission-denied'),
      w.time.advance(15_000),
    ]);
    expect(w.store.of(bob)).toEqual([post]);
  },
);

test('durables that elect nobody hold a start up once, however many: kept acks say what was confirmed', async () => {
  const members = Array.from({ length: 20 }, (_, i) => w.member(`m${i}`));
  for (const member of members) {
    w.handOver.makeDurable(member);
    await w.attach(member);
    w.post(member);
  }
  const owed = members.map((member) => w.post(member));
  await w.time.settle();
  await w.reader.stop({ retract: false });
  for (const first of members.flatMap((member) => w.handOver.of(member).slice(0, 1)))
    w.handOver.ack(first, { heard: false });
  w.handOver.floorOf = async () => unknown('no leader');
  const booted = w.boot();
  await w.time.settle();
  await w.time.advance(12_000);
  expect(counters()).toMatchObject({ confirmedAtStart: 20, adopted: 20 });
  await booted;
  expect(members.flatMap((member) => w.store.of(member))).toEqual(owed);
});
