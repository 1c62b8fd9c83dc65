import { done, entryId } from '@plane3/protocol';
import type { DeadLetter } from '@plane3/reader';
import { NatsDeadLetters } from '@plane3/reader/nats';
import type { NatsProc } from '@plane3/testkit';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { must, Space, startBroker } from './broker.ts';
import { memberKey } from './world.ts';

const BODY = new Uint8Array(1_000_000);
/** What fits into 64 MiB, the last one over the edge. */
const FIT = Math.ceil((64 << 20) / BODY.length);

let nats: NatsProc;
let space: Space;
beforeAll(async () => {
  nats = await startBroker();
  space = await Space.make(nats, 'letters');
  const subjects = [`${space.names.prefix}.dead.>`];
  await space.makeStream(space.names.streams.dead, subjects, {
    allow_direct: true,
    discard: 'new',
  });
});
afterAll(async () => {
  await space.close();
  await nats.stop();
});

const daemon = async (): Promise<NatsDeadLetters> => {
  const { api, publisher, names } = space;
  const holdsFence = async () => done(undefined);
  const dead = new NatsDeadLetters({ api, publisher, names, holdsFence });
  must(await dead.open());
  return dead;
};

const letter = (member: string, seq: number, body = BODY): DeadLetter => {
  const entry = { member, incarnation: 'c1', seq, generation: 1 };
  const id = entryId(entry);
  const stored = {
    channel: 'general',
    kind: 'durable',
    from: 'local.sender',
    storedAt: 0,
  } as const;
  const times = { firstAt: 1, lastAt: 1 };
  return {
    entry: { ...stored, entry, entryId: id, storeSeq: seq, body, bodyBytes: body.length },
    charge: { ...times, entryId: id, attempts: 10, reason: 'refused', detail: '', condemned: true },
  };
};

test('one member’s dead letters take no more of the vault than its entries may, over several daemons, until some are dropped', async () => {
  const { api, names } = space;
  const { dead: stream } = names.streams;
  const [bob, eve] = [memberKey('bob'), memberKey('eve')];
  const full = { kind: 'refused', reason: 'no-room' };
  const first = await daemon();
  for (let seq = 1; seq <= FIT; seq++) must(await first.bury(letter(bob, seq), false));
  expect(await first.bury(letter(bob, FIT + 1), false)).toMatchObject(full);
  const next = await daemon();
  expect(await next.bury(letter(bob, FIT + 1), false)).toMatchObject(full);
  expect(await next.bury(letter(bob, 3), true)).toMatchObject({ kind: 'done' });
  must(await next.bury(letter(eve, 1), false));

  const oldest = must(await api.nextOf(stream, `${names.prefix}.dead.${bob}`, 1));
  must(await api.deleteSeq(stream, oldest?.seq ?? 0));
  must(await next.bury(letter(bob, FIT + 1), false));
  expect(await next.bury(letter(bob, FIT + 2), false)).toMatchObject(full);
});

test('the letters of a member are read once, however many entries an earlier daemon has condemned', async () => {
  const dan = memberKey('dan');
  const small = new Uint8Array(1);
  const first = await daemon();
  for (let seq = 1; seq <= 20; seq++) must(await first.bury(letter(dan, seq, small), false));
  const next = await daemon();
  const reads = vi.spyOn(space.api, 'batchOf');
  for (let seq = 21; seq <= 40; seq++) must(await next.bury(letter(dan, seq, small), true));
  expect(reads).toHaveBeenCalledTimes(1);
  must(await next.bury(letter(dan, 20, small), true));
  must(await next.bury(letter(dan, 40, small), true));
  const subject = `${space.names.prefix}.dead.${dan}`;
  const { messages } = must(await space.api.batchOf(space.names.streams.dead, subject, 1, 100));
  expect(messages).toHaveLength(40);
});

test.each([
  ['ends before it', true],
  ['had only removed ones in its first batch', false],
])('a letter that may be there is found at once, though a replica %s', async (_, complete) => {
  const member = memberKey(complete ? 'fay' : 'gus');
  const small = new Uint8Array(1);
  must(await (await daemon()).bury(letter(member, 1, small), false));
  const { api, names } = space;
  const next = await daemon();
  const lagging = vi.spyOn(api, 'batchOf').mockResolvedValue(done({ messages: [], complete }));
  must(await next.bury(letter(member, 1, small), true));
  lagging.mockRestore();
  const subject = `${names.prefix}.dead.${member}`;
  expect(must(await api.batchOf(names.streams.dead, subject, 1, 100)).messages).toHaveLength(1);
});
