import { credentialFacts, openLink } from '@plane3/link';
import { Plane3Error } from '@plane3/protocol';
import { eventually, startCluster, startNats } from '@plane3/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { link, mesh, relayTo, watched } from './support/links.ts';

const plain = { kind: 'plain' } as const;
const open = (url: string, credentials: () => Uint8Array) =>
  openLink({ name: 't', servers: [url], transport: plain, credentials });

test('the credential is read at every connect', async () => {
  const m = await mesh();
  const { creds } = await m.mint();
  let reads = 0;
  const l = await link(m.nats.url, {
    credentials: () => {
      reads++;
      return creds;
    },
  });
  const before = reads;
  await m.nats.restart();
  await eventually(() => l.generation === 2);
  expect(reads).toBeGreaterThan(before);
});

test('a refused credential fails the first connect at once, with its reason', async () => {
  const m = await mesh();
  const { creds } = await m.mint({ foreign: true });
  // Whoever waits for the end of its time says that the broker cannot be reached.
  await expect(open(m.nats.url, () => creds)).rejects.toMatchObject({ code: 'credential-refused' });
});

test('so it does on a cluster, whose greetings put each refusing broker back into the pool', async () => {
  const { nodes, stop } = await startCluster(({ cluster }) =>
    startNats({ config: `authorization { token: t }\n${cluster}`, jetstream: false }),
  );
  onTestFinished(stop);
  for (const n of nodes) await n.waitForLine(/Route connection created/);
  const opened = openLink({ name: 't', servers: nodes.map((n) => n.url), transport: plain });
  await expect(opened).rejects.toMatchObject({ code: 'credential-refused' });
});

test('a broker that waited too long for the credential has refused nothing', async () => {
  const m = await mesh({ extra: 'authorization { timeout: 0.2 }' });
  const relay = await relayTo(m.nats.url);
  const { creds } = await m.mint();
  relay.hold('toServer'); // as a process does that does not get to run
  await expect(open(relay.url, () => creds)).rejects.toMatchObject({
    code: 'broker-unreachable',
    message: expect.stringContaining('Authentication Timeout'),
  });
});

test('missing, unreadable and expired are three answers, and nothing is dialled', async () => {
  const m = await mesh();
  const relay = await relayTo(m.nats.url);
  const expired = await m.mint({ expiresInS: -5 });
  const missing = () => {
    throw new Plane3Error('credential-missing', { detail: 'file' });
  };
  const cases: [string, () => Uint8Array][] = [
    ['credential-missing', missing],
    ['credential-unreadable', () => new Uint8Array(0)],
    ['credential-unreadable', () => new TextEncoder().encode('nonsense')],
    ['credential-unreadable', (() => Promise.reject(new Error('later'))) as never],
    ['credential-unreadable', (() => undefined) as never],
    ['credential-expired', () => expired.creds],
  ];
  for (const [code, source] of cases)
    await expect(open(relay.url, source)).rejects.toMatchObject({ code });
  expect(relay.accepted).toBe(0);
});

test('an expired credential never gets on the wire, a renewed one brings it back', async () => {
  const m = await mesh();
  const relay = await relayTo(m.nats.url);
  const first = await m.mint({ expiresInS: 6 });
  let current = first.creds;
  let reads = 0;
  const { link: l, kinds } = await watched(relay.url, {
    credentials: () => {
      reads++;
      return current;
    },
  });
  expect(relay.captured('toServer')).toContain(first.token);
  await eventually(() => kinds().includes('credential-unavailable')); // the broker cut it at expiry
  const sentBefore = relay.captured('toServer').length;
  const readsBefore = reads;
  const acceptedBefore = relay.accepted;
  await eventually(() => relay.accepted >= acceptedBefore + 2);
  expect(relay.captured('toServer').length).toBe(sentBefore); // dialled, and not a byte said
  expect(reads - readsBefore).toBeLessThan(10);
  expect(l.connected).toBe(false);
  expect(l.nc.isClosed()).toBe(false);
  const renewed = await m.mint({ seed: first.seed });
  current = renewed.creds;
  await eventually(() => l.connected);
  expect(relay.captured('toServer', sentBefore)).toContain(renewed.token);
  expect(m.nats.lines.filter((x) => /authentication error/i.test(x))).toEqual([]);
  expect(kinds().filter((k) => k === 'credential-unavailable')).toHaveLength(1);
});

test('refused dials leave nobody waiting for the one that is accepted', async () => {
  const m = await mesh();
  const good = await m.mint();
  let current = good.creds;
  const relay = await relayTo(m.nats.url);
  const l = await link(relay.url, { credentials: () => current });
  const told: string[] = [];
  const listened = (async () => {
    for await (const { type } of l.nc.status()) told.push(type);
  })();
  current = (await m.mint({ seed: good.seed, foreign: true })).creds;
  relay.cut();
  await eventually(() => told.filter((type) => type === 'error').length >= 3);
  current = good.creds;
  await eventually(() => l.generation === 2);
  relay.cut();
  await eventually(() => l.generation === 3);
  await l.close();
  await listened;
  // Each that waited says so once.
  expect(told.filter((type) => type === 'reconnect')).toHaveLength(2);
});

test('a source that fails or gives another user is retried until it recovers', async () => {
  const m = await mesh();
  const { creds } = await m.mint();
  const stranger = await m.mint();
  let source = (): Uint8Array => creds;
  const { link: l, events } = await watched(m.nats.url, { credentials: () => source() });
  const unavailable = () => events.filter((e) => e.kind === 'credential-unavailable');
  source = () => {
    throw new Error('disk');
  };
  await m.nats.restart();
  await eventually(() => unavailable().length === 1);
  source = () => stranger.creds;
  await eventually(() => unavailable().length === 2);
  expect(unavailable()[1]?.detail).toContain('another user');
  expect(l.connected).toBe(false);
  expect(l.credentialTrouble).toMatchObject({ code: 'credential-unreadable' });
  source = () => creds;
  await eventually(() => l.connected);
});

test('a credential that is refused on a reconnect is retried with back-off', async () => {
  const m = await mesh();
  const good = await m.mint();
  const bad = await m.mint({ seed: good.seed, foreign: true });
  let current = good.creds;
  const { link: l, kinds } = await watched(m.nats.url, { credentials: () => current });
  current = bad.creds;
  await m.nats.restart();
  const refusals = () => m.nats.lines.filter((x) => /authentication error/i.test(x)).length;
  await eventually(() => refusals() >= 3); // the client by itself closes after two
  expect(kinds().filter((k) => k === 'credential-refused')).toHaveLength(1);
  expect(l.credentialTrouble).toMatchObject({ code: 'credential-refused' });
  expect(l.nc.isClosed()).toBe(false);
  current = good.creds;
  await eventually(() => l.connected);
  expect(l.credentialTrouble).toBeUndefined();
});

test('a credential that expires beside its renewed one is not blamed for an outage', async () => {
  const m = await mesh();
  const relay = await relayTo(m.nats.url);
  const first = await m.mint({ expiresInS: 4 });
  let current = first.creds;
  const { link: l, kinds } = await watched(relay.url, { credentials: () => current });
  current = (await m.mint({ seed: first.seed })).creds;
  relay.refuse(true);
  await eventually(() => kinds().includes('credential-refused') && !l.connected);
  expect(l.credentialTrouble).toBeUndefined();
  current = (await m.mint({ seed: first.seed, foreign: true })).creds;
  relay.refuse(false);
  await eventually(() => kinds().filter((k) => k === 'credential-refused').length === 2);
  expect(l.credentialTrouble).toMatchObject({ code: 'credential-refused' });
});

test('a credential that was torn for one dial is not blamed for the outage behind it, and is told if it is torn again', async () => {
  const m = await mesh();
  const relay = await relayTo(m.nats.url);
  const { creds } = await m.mint();
  let current = creds;
  const { link: l, kinds } = await watched(relay.url, { credentials: () => current });
  for (const times of [1, 2]) {
    current = new Uint8Array(0);
    relay.refuse(false);
    relay.cut();
    await eventually(() => kinds().filter((k) => k === 'credential-unavailable').length === times);
    relay.refuse(true);
    relay.cut();
    current = creds;
    await eventually(() => l.credentialTrouble === undefined);
    expect(l.connected).toBe(false);
  }
});

test('S66 a connection outlives its first credential by dialling anew with the next one', async () => {
  const m = await mesh();
  const first = await m.mint({ expiresInS: 6 });
  let current = first.creds;
  const heard: string[] = [];
  const { link: l, kinds } = await watched(m.nats.url, { credentials: () => current });
  const other = await m.mint({ expiresInS: 6 }); // ends later still
  const left = await watched(m.nats.url, { credentials: () => other.creds });
  await l.subscribe('s66', (msg) => heard.push(msg.string()));
  current = (await m.mint({ seed: first.seed })).creds;
  expect(await l.redial()).toMatchObject({ kind: 'done' });
  expect(l.generation).toBe(2);
  // The one that stays with its first credential is ended by the broker, and by it alone.
  await eventually(() => left.kinds().includes('credential-unavailable'));
  l.publish('s66', new TextEncoder().encode('still here'));
  await expect.poll(() => heard).toEqual(['still here']);
  expect(l.generation).toBe(2);
  expect(kinds().filter((k) => k === 'disconnected')).toHaveLength(1);
});

test('a redial without a usable credential is unknown, and the link comes back by itself', async () => {
  const m = await mesh();
  const { creds } = await m.mint();
  let current: Uint8Array = creds;
  const l = await link(m.nats.url, { credentials: () => current });
  current = new Uint8Array(0);
  expect(await l.redial(300)).toMatchObject({ kind: 'unknown' });
  expect(await l.redial()).toEqual({ kind: 'unknown', cause: 'disconnected' });
  current = creds;
  await eventually(() => l.connected);
});

test('a link that is closed while no credential can be had stays closed', async () => {
  const m = await mesh();
  const { creds } = await m.mint();
  let usable = true;
  const { link: l, kinds } = await watched(m.nats.url, {
    credentials: () => {
      if (!usable) throw new Plane3Error('credential-missing');
      return creds;
    },
  });
  usable = false;
  await m.nats.restart();
  await eventually(() => kinds().includes('credential-unavailable'));
  await l.close();
  usable = true;
  expect(kinds().at(-1)).toBe('closed');
  expect(l.nc.isClosed()).toBe(true);
});

test('a credentials file tells whose it is and when it ends', async () => {
  const m = await mesh();
  const { creds, userKey } = await m.mint({ expiresInS: 100 });
  const facts = await credentialFacts(creds);
  expect(facts).toMatchObject({ userKey, name: 'u' });
  expect(facts.expiresAtMs).toBeGreaterThan(Date.now());
  const none = credentialFacts(new Uint8Array(3));
  await expect(none).rejects.toMatchObject({ code: 'credential-unreadable' });
});
