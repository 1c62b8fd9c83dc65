// This process's clock is wrong, the broker's is right: no revocation may depend on ours (ADR 77).
import { readdirSync, readFileSync } from 'node:fs';
import { type Account, decode } from '@nats-io/jwt';
import type { Outcome } from '@plane3/protocol';
import { type Minted, newUserKey } from '@plane3/space';
import { type AdminLinks, Agents, missedRevocations } from '@plane3/space/nats';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { SpaceBroker } from './support/broker.ts';
import { value } from './support/value.ts';

const DAY_MS = 86_400_000;

let broker: SpaceBroker;
let links: AdminLinks;
let agents: Agents;
beforeAll(async () => {
  broker = await SpaceBroker.provisioned();
  links = broker.adminLinks();
  agents = new Agents(links);
});
afterAll(async () => {
  await links.close();
  await broker.stop();
});
afterEach(() => void vi.restoreAllMocks());

let count = 0;
const add = () =>
  value(agents.add({ owner: 'local', actor: `a${++count}`, read: ['team'], write: [] }));
const dial = (minted: Minted): Promise<string> =>
  broker.connect(minted).then(
    (link) => link.close().then(() => 'let in'),
    (e: { code: string }) => e.code,
  );

async function ahead<T>(byMs: number, act: () => Promise<Outcome<T>>): Promise<T> {
  const now = Date.now;
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() + byMs);
  return value(act()).finally(() => clock.mockRestore());
}

const held = () =>
  decode<Account>(
    readFileSync(`${broker.paths.resolverFolder}/${links.trust.accountKey('space')}.jwt`, 'utf8'),
  );

test.each(['retire', 'revoke', 'set'] as const)(
  '%s refuses a key that only our clock takes for expired',
  async (verb) => {
    const { lifecycle, minted } = await add();
    await ahead<unknown>(100 * DAY_MS, () => agents[verb](lifecycle, { read: [] }));
    expect(await dial(minted)).toBe('credential-refused');
  },
);

test('nor is an earlier revocation forgotten', async () => {
  const [eve, other] = [await add(), await add()];
  await value(agents.retire(eve.lifecycle));
  await ahead(100 * DAY_MS, () => agents.retire(other.lifecycle));
  expect(await dial(eve.minted)).toBe('credential-refused');
});

test('nor the earlier key of who is renewed', async () => {
  const { lifecycle, minted } = await add();
  await ahead(100 * DAY_MS, () => agents.renew(lifecycle));
  await value(agents.retire(lifecycle));
  expect(await dial(minted)).toBe('credential-refused');
});

test('a token outranks the one before, though that is dated in the future', async () => {
  await ahead(200 * DAY_MS, () => links.push('space'));
  const before = held().iat;
  const eve = await add();
  await value(agents.retire(eve.lifecycle));
  expect([held().iat > before, await dial(eve.minted)]).toEqual([true, 'credential-refused']);
});

test('a revocation leaves root and token once both clocks are well past its key’s end', async () => {
  const [old, late] = [newUserKey().publicKey, newUserKey().publicKey];
  links.trust.revoke('space', old, Date.now() - 2 * DAY_MS);
  links.trust.revoke('space', late, Date.now() - 60_000);
  await value(links.push('space'));
  await value(missedRevocations(await links.get('claims-pusher'), links.trust, { learns: true }));
  expect(readdirSync(broker.paths.revokedFolder)).not.toContain(old);
  await value(links.push('space'));
  for (const keys of [held().nats.revocations ?? {}, links.trust.revocations('space')])
    expect([old in keys, late in keys]).toEqual([false, true]);
});
