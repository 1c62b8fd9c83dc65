import { cpSync, rmSync } from 'node:fs';
import { lifecycleKey } from '@plane3/protocol';
import { NatsFrontier, NatsMembershipStore } from '@plane3/registry/nats';
import { startRelay } from '@plane3/testkit';
import { afterEach, describe, expect, it } from 'vitest';
import { Bed, BUCKET, CHAT, daemon, MEMBERS, stateOf } from './broker-rig.ts';
import { alice, bob, codeOf, lifecycle, ok } from './rig.ts';

/** 5 s with the views' own spacing; the rest is for a machine several times slower than ours. */
const NOTICED_WITHIN_MS = 5_000 + 15_000;
const team = { lifecycle: alice, channel: 'team' };
const QUIET = { changed: () => {}, recreated: () => {} };

const beds: Bed[] = [];
async function bedOf(...o: Parameters<typeof Bed.make>): Promise<Bed> {
  const bed = await Bed.make(...o);
  beds.push(bed);
  return bed;
}
afterEach(async () => {
  for (const bed of beds.splice(0)) await bed.end();
});

describe('a members bucket that is deleted and made anew', () => {
  it('is noticed within 5 s with nobody asking anything; its emptiness closes nobody', async () => {
    const bed = await bedOf();
    const d = await daemon(bed);
    ok(await d.registry.join(team));
    d.changes.length = 0;
    await bed.drop(MEMBERS);
    await bed.makeBucket();
    const goneMs = performance.now();
    await expect
      .poll(() => d.registry.status().state, { timeout: NOTICED_WITHIN_MS })
      .toBe('recreated');
    expect(performance.now() - goneMs).toBeLessThan(NOTICED_WITHIN_MS);
    expect(d.reports.at(-1)?.event).toBe('registry.store-recreated');
    expect(d.registry.isCurrent()).toBe(false);
    expect(d.registry.list(alice)).toHaveLength(1);
    expect(d.changes).toEqual([]);
    expect(codeOf(await d.registry.join(team))).toBe('unavailable not-executed');
    expect(codeOf(await d.registry.leave(team))).toBe('unavailable not-executed');
    expect(await bed.lastSeq()).toBe(0);
  });

  it.each(['join', 'leave', 'retire'] as const)(
    'answers no %s that comes before it is noticed',
    async (kind) => {
      const bed = await bedOf();
      const d = await daemon(bed, { checkEveryMs: 60_000, freshnessMs: 120_000 });
      ok(await d.registry.join(team));
      ok(await d.registry.join({ ...team, channel: 'other' }));
      await bed.drop(MEMBERS);
      await bed.makeBucket();
      const asked = {
        join: () => d.registry.join({ lifecycle: bob, channel: 'team' }),
        leave: () => d.registry.leave(team),
        retire: () => d.registry.retire(alice),
      };
      expect(codeOf(await asked[kind]())).toBe('unavailable unknown');
      expect(d.registry.status().state).toBe('recreated');
      expect(d.registry.list(alice)).toHaveLength(2);
    },
  );

  it('that holds rows of somebody else by then changes none here', async () => {
    const bed = await bedOf();
    const d = await daemon(bed);
    ok(await d.registry.join(team));
    await bed.drop(MEMBERS);
    await bed.makeBucket();
    const other = await daemon(bed, { over: await bed.connect() });
    for (const actor of ['carol', 'dave', 'erin'])
      ok(await other.registry.join({ lifecycle: lifecycle(actor), channel: 'team' }));
    await expect
      .poll(() => d.registry.status().state, { timeout: NOTICED_WITHIN_MS })
      .toBe('recreated');
    expect(d.registry.durableMembers('team')).toMatchObject({
      current: false,
      members: [lifecycleKey(alice)],
    });
  });
});

it('a members bucket that ends before what was known of it, as after a power loss, answers nobody any more', async () => {
  const bed = await bedOf();
  const { nats } = bed;
  const d = await daemon(bed);
  ok(await d.registry.join(team));
  const onDisk = `${nats.store}.then`;
  await nats.kill('SIGTERM');
  cpSync(nats.store, onDisk, { recursive: true });
  await nats.restart();
  await expect.poll(() => d.registry.isCurrent()).toBe(true);
  ok(await d.registry.join({ lifecycle: bob, channel: 'team' }));
  await nats.kill();
  rmSync(nats.store, { recursive: true });
  cpSync(onDisk, nats.store, { recursive: true });
  await nats.restart();
  // Here bob is a member for good, and by the bucket he never was one.
  await expect
    .poll(() => d.registry.status().state, { timeout: NOTICED_WITHIN_MS })
    .toBe('recreated');
  expect(d.registry.isCurrent()).toBe(false);
  expect(d.registry.durableMembers('team').members).toHaveLength(2);
});

it('a watch whose consumer is deleted is made again, one at a time, and misses nothing', async () => {
  const bed = await bedOf();
  const d = await daemon(bed);
  const rival = await daemon(bed, { over: await bed.connect() });
  ok(await d.registry.join(team));
  await expect.poll(() => stateOf(rival, alice, 'team')).toBe('active');
  const { nc } = bed.direct.link;
  const names = async (): Promise<string[]> => {
    const answer = await nc.request(`$JS.API.CONSUMER.NAMES.${MEMBERS}`, '', { timeout: 10_000 });
    return (answer.json() as { consumers: string[] | null }).consumers ?? [];
  };
  const before = await names();
  expect(before).toHaveLength(2);
  for (const name of before)
    await nc.request(`$JS.API.CONSUMER.DELETE.${MEMBERS}.${name}`, '', { timeout: 10_000 });
  ok(await rival.registry.join({ lifecycle: bob, channel: 'team' }));
  const counts: number[] = [];
  await expect
    .poll(
      async () => {
        counts.push((await names()).length);
        return stateOf(d, bob, 'team');
      },
      { timeout: NOTICED_WITHIN_MS },
    )
    .toBe('active');
  await expect.poll(names, { timeout: NOTICED_WITHIN_MS }).toHaveLength(2);
  expect(Math.max(...counts)).toBeLessThanOrEqual(2);
  expect(d.changes.filter((c) => /closed|leaving|undefined/.test(c))).toEqual([]);
  await expect.poll(() => d.registry.isCurrent(), { timeout: NOTICED_WITHIN_MS }).toBe(true);
});

describe('writes whose fate nobody can tell', () => {
  /** Only writes go through the relay. */
  async function behindRelay() {
    const bed = await bedOf();
    const relay = await startRelay(bed.nats.url);
    bed.onEnd(() => relay.stop());
    // A write that is let through is stored before it is given up, on a busy machine too.
    const { publisher } = await bed.connect(relay.url, { timeoutMs: 2_000 });
    const settings = { answerWithinMs: 30_000 };
    return { bed, relay, d: await daemon(bed, { over: { publisher }, settings }) };
  }

  it('are read back: with every acknowledgement lost a join is durable, written once', async () => {
    const { bed, relay, d } = await behindRelay();
    relay.drop('toClient');
    const joined = ok(await d.registry.join(team));
    expect(d.registry.status().counters).toMatchObject({ unknownWrites: 2, conflicts: 0 });
    expect(await bed.lastSeq()).toBe(2); // joining, active
    expect((await bed.rows()).map((r) => r.row)).toMatchObject([
      { state: 'active', generation: joined.generation },
    ]);
    ok(await d.registry.leave(team));
    expect(await bed.lastSeq()).toBe(5); // begun, leaving, closed
  });

  it('are written again where they did not arrive', async () => {
    const { bed, relay, d } = await behindRelay();
    relay.drop('toServer');
    const asked = d.registry.join(team);
    await expect.poll(() => d.registry.status().counters.unknownWrites).toBeGreaterThan(0);
    expect(await bed.lastSeq()).toBe(0);
    relay.pass('toServer');
    relay.cut();
    ok(await asked);
    expect(await bed.lastSeq()).toBe(2);
    expect(d.registry.status().counters.conflicts).toBe(0);
  });
});

describe('a right that is missing', () => {
  const config = (deny: readonly string[]): string => `
    authorization {
      users: [
        { user: daemon, password: x, permissions: {
          publish: { allow: ">", deny: ${JSON.stringify(deny)} }, subscribe: ">" } }
      ]
    }
    no_auth_user: daemon
  `;

  it('to the bucket refuses the start by its name', async () => {
    const bed = await bedOf({ config: config([]) });
    await bed.nats.reload(config([`$JS.API.STREAM.INFO.${MEMBERS}`]));
    const { link, publisher } = await bed.connect();
    const store = new NatsMembershipStore({ link, publisher, bucket: BUCKET });
    expect(await store.load(QUIET)).toMatchObject({
      kind: 'refused',
      reason: 'permission-denied',
    });
    await store.close();
  });

  it.each([
    ['writes', `$KV.${BUCKET}.>`, 'permission-denied $KV.'],
    ['positions', `$JS.API.STREAM.INFO.${MEMBERS}`, 'members: permission-denied $JS.API.'],
    ['the channel stream', `$JS.API.STREAM.INFO.${CHAT}`, 'frontier: permission-denied $JS.API.'],
  ])(
    'to %s while running refuses a join by its name, and closes nobody',
    async (_, deny, detail) => {
      const bed = await bedOf({ config: config([]) });
      const d = await daemon(bed, { settings: { answerWithinMs: 2_000 } });
      await expect.poll(async () => codeOf(await d.registry.join(team))).toBe('ok');
      d.changes.length = 0;
      await bed.nats.reload(config([deny]));
      const refused = await d.registry.join({ lifecycle: bob, channel: 'team' });
      expect(codeOf(refused)).toBe('unavailable not-executed');
      expect(refused.ok ? '' : refused.detail).toContain(detail);
      expect(d.registry.list(alice)).toHaveLength(1);
      expect(d.changes).toEqual([]);
      await bed.nats.reload(config([]));
      await expect
        .poll(async () => codeOf(await d.registry.join({ lifecycle: bob, channel: 'team' })))
        .toBe('ok');
    },
  );
});

describe('a channel stream', () => {
  it('that is deleted has no end: neither 0 nor the last one known', async () => {
    const bed = await bedOf();
    const frontier = new NatsFrontier(bed.direct.link, CHAT);
    await bed.post('team');
    expect(await frontier.read()).toMatchObject({ kind: 'done', value: { seq: 1 } });
    await bed.drop(CHAT);
    expect(await frontier.read()).toMatchObject({ kind: 'refused' });
    expect(await frontier.ageBehind(0)).toMatchObject({ kind: 'refused' });
  });

  it('that is made anew under way stops the registry at the next question', async () => {
    const bed = await bedOf();
    const d = await daemon(bed);
    ok(await d.registry.join(team));
    await bed.drop(CHAT);
    await bed.makeChat();
    expect(codeOf(await d.registry.leave(team))).toBe('unavailable unknown');
    expect(d.registry.status().state).toBe('recreated');
    expect(stateOf(d, alice, 'team')).toBe('active');
  });

  it('whose answers do not come is not read: the join is unavailable, and nothing is written', async () => {
    const bed = await bedOf();
    const relay = await startRelay(bed.nats.url);
    bed.onEnd(() => relay.stop());
    const far = await bed.connect(relay.url);
    const d = await daemon(bed, {
      settings: { answerWithinMs: 1_000 },
      ports: { frontier: new NatsFrontier(far.link, CHAT) },
    });
    relay.hold('toClient');
    expect(codeOf(await d.registry.join(team))).toBe('unavailable not-executed');
    expect(await bed.lastSeq()).toBe(0);
    relay.release('toClient');
    await expect.poll(async () => codeOf(await d.registry.join(team))).toBe('ok');
  });
});
