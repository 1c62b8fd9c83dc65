import type { Link } from '@plane3/link';
import { done, type Outcome, refused, unknown } from '@plane3/protocol';
import { revocationsIn } from '../revocations.ts';
import type { Account, Trust } from '../trust.ts';

const UPDATE_SUBJECT = '$SYS.REQ.CLAIMS.UPDATE';
const PUSH_TIMEOUT_MS = 5_000;
/** Another revocation may come while one is pushed; beyond this somebody revokes in a loop. */
const PUSH_ROUNDS_MAX = 10;
/** By the wall clock. */
const TIMER_EARLY_MS_MAX = 10;

export type PushRefusal = 'permission-denied' | 'rejected';

/**
 * Makes the account's token of now known to the broker, which ends the connections of every
 * revoked user at once and refuses them from then on.
 */
export async function pushAccount(
  systemLink: Link,
  trust: Trust,
  account: Account,
): Promise<Outcome<void, PushRefusal>> {
  if (account === 'space') {
    const learnt = await learnRevocations(systemLink, trust);
    if (learnt.kind !== 'done') return learnt;
  }
  const nextSecondMs = (Math.floor(Date.now() / 1000) + 1) * 1000;
  const pushed = await pushLatest(systemLink, trust, account);
  if (pushed.kind !== 'done' || !systemLink.isClustered) return pushed;
  // Brokers take from each other any token that is not older, by whole seconds: one that has missed
  // this push could give them all an earlier token of the same second.
  const restMs = Math.min(1000, Math.max(0, nextSecondMs - Date.now()));
  await new Promise((ok) => setTimeout(ok, restMs + TIMER_EARLY_MS_MAX));
  return pushLatest(systemLink, trust, account);
}

/** Repeated while other revocations were recorded meanwhile: of two pushes at once the last names them all. */
async function pushLatest(
  systemLink: Link,
  trust: Trust,
  account: Account,
): Promise<Outcome<void, PushRefusal>> {
  for (let round = 0; round < PUSH_ROUNDS_MAX; round++) {
    const before = fingerprint(trust, account);
    const pushed = await pushOnce(systemLink, await trust.accountJwt(account));
    if (pushed.kind !== 'done') return pushed;
    if (fingerprint(trust, account) === before) return pushed;
  }
  return unknown('revocations kept coming while the account was pushed');
}

const fingerprint = (trust: Trust, account: Account): string =>
  JSON.stringify(Object.entries(trust.revocations(account)).sort());

/** A token replaces the one before, and a root that came from a backup lacks who was revoked since. */
async function learnRevocations(
  systemLink: Link,
  trust: Trust,
): Promise<Outcome<void, PushRefusal>> {
  const subject = `$SYS.REQ.ACCOUNT.${trust.accountKey('space')}.CLAIMS.LOOKUP`;
  const token = await ask(systemLink, subject, '');
  if (token.kind !== 'done') return token;
  const known = trust.revocations('space');
  for (const [key, untilS] of Object.entries(revocationsIn(token.value)))
    if (untilS > (known[key] ?? 0)) trust.revoke('space', key, untilS * 1000);
  return done(undefined);
}

async function pushOnce(systemLink: Link, jwt: string): Promise<Outcome<void, PushRefusal>> {
  const answer = await ask(systemLink, UPDATE_SUBJECT, jwt);
  return answer.kind === 'done' ? judge(answer.value) : answer;
}

async function ask(
  systemLink: Link,
  subject: string,
  body: string,
): Promise<Outcome<string, PushRefusal>> {
  if (!systemLink.connected) return unknown('disconnected');
  let denied = false;
  const stop = systemLink.onDenied((d) => {
    denied ||= d.operation === 'publish' && d.subject === subject;
  });
  try {
    const answer = await systemLink.nc.request(subject, body, { timeout: PUSH_TIMEOUT_MS });
    return done(answer.string());
  } catch (e) {
    if (denied) return refused('permission-denied', subject);
    return unknown(e instanceof Error ? e.message : String(e));
  } finally {
    stop();
  }
}

function judge(text: string): Outcome<void, PushRefusal> {
  const parsed = JSON.parse(text) as {
    data?: { code?: number };
    error?: { description?: string };
  };
  if (parsed.data?.code === 200) return done(undefined);
  return refused('rejected', parsed.error?.description ?? text);
}
