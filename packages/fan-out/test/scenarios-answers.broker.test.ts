import type { FanOut } from '@plane3/fan-out';
import { HEADER } from '@plane3/protocol';
import { type Relay, startRelay } from '@plane3/testkit';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type Access, Mesh, NAMES } from './broker.ts';
import {
  begin,
  covered,
  LiveConfig,
  phasesOf,
  slot,
  storedCursors,
  storeOf,
  timesStored,
} from './scenario-kit.ts';
import { peer } from './world.ts';

const { inbox } = NAMES.streams;
/** Long enough for every answer that is not swallowed. */
const ANSWER_MS = 1_500;

let mesh: Mesh;
let relay: Relay;
let to: Access;
let f: FanOut;
const say = () => mesh.post({ from: 'alice', channel: 'team' });
const lastOn = async (subject: string): Promise<string | undefined> => {
  const o = await mesh.tools.api.lastOf(inbox, `${NAMES.prefix}.dinbox.${subject}`);
  if (o.kind !== 'done') return undefined;
  return o.value === undefined ? undefined : new TextDecoder().decode(o.value.body);
};

beforeEach(async () => {
  mesh = await Mesh.start();
  mesh.directory.join(peer('bob'), 'team', 0, 1);
  relay = await startRelay(mesh.nats.port);
  to = await mesh.access(relay.url, ANSWER_MS);
  f = mesh.daemon(to);
});
afterEach(async () => {
  await relay.stop();
  await mesh.stop();
});

/** Lets through what is sent and swallows what comes back, until the broker has `stored` it. */
async function swallowUntil(stored: () => Promise<boolean>): Promise<void> {
  relay.drop('toClient');
  await expect.poll(stored, { interval: 5 }).toBe(true);
  await expect.poll(() => to.publisher.open, { interval: 5 }).toBe(0); // given up
  relay.pass('toClient');
}

test('S160 the answer to one copy is swallowed: it is there once and the cursor moves once', async () => {
  await begin(mesh, f);
  const store = storeOf(f);
  const put = store.put.bind(store);
  let swallowed: Promise<void> | undefined;
  store.put = (copy, onAnswer) => {
    swallowed ??= swallowUntil(async () => (await lastOn(copy.member)) !== undefined);
    put(copy, onAnswer);
  };
  const moved: number[] = [];
  f.onCursor((c) => {
    if (c.seq > (moved.at(-1) ?? 0)) moved.push(c.seq);
  });
  const phases = phasesOf(f);
  await say();
  await covered(mesh, f);
  await swallowed;
  expect(await timesStored(mesh)).toEqual(new Map([[slot(1, 'bob', 1), 1]]));
  expect(moved).toEqual([1]);
  expect(f.status().counters).toMatchObject({ posts: 1, copies: 0, falseDuplicates: 0 });
  expect(f.status().counters.recoveries).toBeGreaterThan(0);
  expect(phases[0]).toEqual({ phase: 'backing-off', trouble: 'store-unknown', detail: 'timeout' });
});

test('S160 the answer to the cursor is swallowed: nothing is copied again', async () => {
  await begin(mesh, f);
  const store = storeOf(f);
  const write = store.writeCursor.bind(store);
  let swallowed: Promise<void> | undefined;
  const covers = async () => /"seq":1,/.test((await lastOn('_cursor.0')) ?? '');
  store.writeCursor = (cursor, note) => {
    if (cursor.seq > 0) swallowed ??= swallowUntil(covers);
    return write(cursor, note);
  };
  const moved: number[] = [];
  f.onCursor((c) => {
    if (c.seq > (moved.at(-1) ?? 0)) moved.push(c.seq);
  });
  await say();
  await covered(mesh, f);
  await swallowed;
  expect(await timesStored(mesh)).toEqual(new Map([[slot(1, 'bob', 1), 1]]));
  // The cursor is read back before it is written again and told.
  await expect.poll(() => moved).toEqual([1]);
  const positions = await storedCursors(mesh);
  expect(positions).toEqual([...positions].sort((a, b) => a - b)); // never back
  expect(f.status().counters).toMatchObject({ posts: 1, copies: 1 });
  expect(f.status().counters.recoveries).toBeGreaterThan(0);
});

test('S160 nobody answers for the store: it waits, says the last real cause, and keeps the id', async () => {
  await mesh.stop();
  const account = (jetstream: string) =>
    `accounts { A { jetstream: ${jetstream}, users: [{ user: a, password: a }] } }\nno_auth_user: a\n`;
  const config = new LiveConfig(account('enabled'));
  try {
    mesh = await Mesh.start(config.args);
    mesh.directory.join(peer('bob'), 'team', 0, 1);
    f = mesh.daemon(await mesh.access());
    mesh.directory.current = false;
    await begin(mesh, f);
    const phases = phasesOf(f);
    await say();
    await expect.poll(() => f.status().waitsForDirectory).toBe(true);
    await config.change(mesh, account('disabled'));
    mesh.directory.current = true; // the copy goes to a broker where no stream listens
    await expect.poll(() => f.status().reason?.detail ?? '').toMatch(/JetStream not enabled/);
    expect(f.status().phase).not.toBe('running');
    await config.change(mesh, account('enabled'));
    await expect.poll(() => mesh.lastPost()).toBe(1);
    await covered(mesh, f);
    expect(phases[0]).toMatchObject({
      trouble: 'store-unknown',
      detail: expect.stringMatching(/^no stream takes it/),
    });
    const copy = await mesh.tools.api.atSeq(inbox, mesh.told[0]?.storeSeq ?? 0);
    const [id, ...more] =
      (copy.kind === 'done' && copy.value?.header(HEADER.msgId)?.split('~')) || [];
    expect([id, more.length]).toEqual([mesh.told[0]?.entryId, 1]); // its holder, and no second attempt
    expect(await timesStored(mesh)).toEqual(new Map([[slot(1, 'bob', 1), 1]]));
    expect(f.status().counters).toMatchObject({ posts: 1, copies: 1, falseDuplicates: 0 });
  } finally {
    config.remove();
  }
});
