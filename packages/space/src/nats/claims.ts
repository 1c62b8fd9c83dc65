import type { Link } from '@plane3/link';
import { done, OneAtATime, type Outcome, refused, thrownText, unknown } from '@plane3/protocol';
import { areBarsOver, type ReadChange } from '../bars.ts';
import { claimsOf, mappingsIn, preloadedAtS, revocationsIn } from '../revocations.ts';
import type { Account, Trust } from '../trust.ts';

const UPDATE_SUBJECT = '$SYS.REQ.CLAIMS.UPDATE';
const lookupSubject = (trust: Trust, account: Account = 'space'): string =>
  `$SYS.REQ.ACCOUNT.${trust.accountKey(account)}.CLAIMS.LOOKUP`;
const PUSH_TIMEOUT_MS = 5_000;
/** Another revocation may come while one is pushed; beyond this somebody revokes in a loop. */
const PUSH_ROUNDS_MAX = 10;
/** For a connect that has passed the broker's look at the revocations to be listed with its account. */
const CONNECT_ENDS_WITHIN_MS = 100;
/** Once one broker of a cluster has answered. */
const NEXT_ANSWER_WITHIN_MS = 1_000;
/** By any broker's clock, and while the record of the revocation still tells whose key it was. */
const EXPIRED_SURELY_S = 3_600;
/** By the wall clock. */
const TIMER_EARLY_MS_MAX = 10;

export type PushRefusal = 'permission-denied' | 'rejected' | 'conflict';
type Pushed = Outcome<void, PushRefusal>;

/**
 * Runs `push` while no other process of the root does, or refuses with `conflict`. A broker takes whichever token
 * comes last: one that was signed before another's revocation would take that back (ADR 76).
 */
export type PushTurn = (push: () => Promise<Pushed>) => Promise<Pushed>;

const TOO_FEW = unknown('too few brokers of the cluster have taken the change of keys');

/** Within this process, by the account's key. */
const turns = new OneAtATime<string>();

/**
 * Makes the account's token of now known to the broker, which ends the connections of every revoked user and
 * refuses them from then on. Twice: it misses one that is being made just then, and looks only at a new token (ADR 131).
 *
 * `isOwnBroker`: it keeps its tokens in the root of `trust`, so it is told even where it answers nothing.
 * `replicas`: of the space's streams. A majority of so many brokers has to take it: one alone may be cut off (ADR 110).
 * `changes`: of rights to read, which the token is to bar or let through again (ADR 132).
 */
export async function pushAccount(
  systemLink: Link,
  trust: Trust,
  account: Account,
  inTurn: PushTurn = (push) => push(),
  { isOwnBroker = false, replicas = 1, changes = [] as readonly ReadChange[] } = {},
): Promise<Pushed> {
  const quorum = systemLink.isClustered ? Math.floor(replicas / 2) + 1 : 1;
  const push = async (): Promise<Pushed> => {
    for (let tries = 1; ; tries++) {
      const behind: (() => void)[] = [];
      const pushed = await turns.run(trust.accountKey(account), () =>
        inTurn(() =>
          pushOver(systemLink, trust, account, { isOwnBroker, quorum, changes, behind }),
        ),
      );
      behind.forEach(tidy);
      if (pushed !== TOO_FEW || tries >= replicas) return pushed;
      const { brokerRun } = systemLink;
      await systemLink.dialAnother();
      if (systemLink.brokerRun === brokerRun) return pushed;
    }
  };
  const pushed = await push();
  if (pushed.kind !== 'done' || (account !== 'space' && !systemLink.isClustered)) return pushed;
  await Promise.all([
    new Promise((ok) => setTimeout(ok, CONNECT_ENDS_WITHIN_MS)),
    // A broker that has missed this push could give all others an earlier token of the same second.
    systemLink.isClustered && endOfSecond(nowS()),
  ]);
  return push();
}

/** What fails here, as on a full disk, is done by a later push. The broker has it all, and the caller has reads to end. */
function tidy(step: () => void): void {
  try {
    step();
  } catch {}
}

interface PushOver {
  readonly isOwnBroker: boolean;
  readonly quorum: number;
  readonly changes: readonly ReadChange[];
  /** Takes what is left for behind the turn: thousands of files may come or go, and another revocation waits only so long. */
  readonly behind: (() => void)[];
}

/** Replaces the token that the broker holds. */
async function pushOver(
  systemLink: Link,
  trust: Trust,
  account: Account,
  { isOwnBroker, quorum, changes, behind }: PushOver,
): Promise<Pushed> {
  const held =
    account === 'space' ? await heldToken(systemLink, trust, isOwnBroker, quorum) : done('');
  if (held.kind !== 'done') return held;
  behind.push(() => trust.learn(held.value));
  // Of two tokens of the same second the one that a broker meets later wins. So the preloaded one
  // would, at each restart. That of another account is not looked up, and may be of this second.
  const preloadedS = account === 'space' ? preloadedAtS(held.value) : nowS();
  if (preloadedS !== undefined) await endOfSecond(preloadedS);
  // Repeated while other revocations were recorded meanwhile: of two pushes without a turn the last names them all.
  for (let round = 0; round < PUSH_ROUNDS_MAX; round++) {
    const token = await trust.accountJwt(account, undefined, held.value, changes);
    if (account === 'space') trust.letIn.add(missedBy(held.value, revocationsIn(token)));
    const takenAt = await tell(systemLink, token, quorum);
    if (takenAt.kind !== 'done') return takenAt;
    if (missedBy(token, trust.revocations(account)).length > 0) continue;
    behind.push(() => trust.forgetExpired(takenAt.value));
    return done(undefined);
  }
  return unknown('revocations kept coming while the account was pushed');
}

/** An agent can drown the broker's answers, but a push takes effect without one (ADR 102). */
async function heldToken(
  systemLink: Link,
  trust: Trust,
  isOwnBroker: boolean,
  quorum: number,
): Promise<Outcome<string, PushRefusal>> {
  const subject = lookupSubject(trust);
  const held = await (quorum === 1
    ? ask(systemLink, subject, '')
    : newestOf(systemLink, subject, quorum));
  const stored = held.kind === 'unknown' && isOwnBroker ? trust.toldBroker('space') : '';
  return stored === '' ? held : done(stored);
}

/**
 * The revoked keys of agents that the broker would let in. One that has lost its resolver's folder goes by the token
 * in its configuration; {@link pushAccount} mends that. No answer comes from one whose resolver takes no token.
 *
 * @param o.learns notes them in `trust.letIn`, and records those that only the broker knows of.
 * Whoever may push has to: on a cluster the next answer
 * can be that of a broker which has forgotten them, and the push would take them from all others.
 */
export async function missedRevocations(
  systemLink: Link,
  trust: Trust,
  o: { readonly learns: boolean },
): Promise<Outcome<string[], PushRefusal>> {
  const known = trust.revocations('space');
  const held = await ask(systemLink, lookupSubject(trust), '');
  if (held.kind !== 'done') return held;
  const missed = missedBy(held.value, known);
  if (o.learns) {
    trust.letIn.add(missed);
    trust.learn(held.value);
  }
  return done(missed);
}

/** For each of the revoked keys: how many of so many brokers do not show that they refuse it (ADR 155). */
export async function brokersLettingIn(
  systemLink: Link,
  trust: Trust,
  keys: readonly string[],
  brokers: number,
): Promise<Map<string, number>> {
  if (keys.length === 0) return new Map();
  const known = trust.revocations('space');
  const tokens = await tokensOf(systemLink, lookupSubject(trust), brokers);
  const missed = tokens.kind === 'done' ? tokens.value.map((t) => new Set(missedBy(t, known))) : [];
  const lettingIn = (key: string): number => brokers - missed.filter((m) => !m.has(key)).length;
  const isExpired = (key: string): boolean => (known[key] ?? 0) < nowS() - EXPIRED_SURELY_S;
  return new Map(keys.map((key) => [key, isExpired(key) ? 0 : lettingIn(key)]));
}

function missedBy(token: string, known: Readonly<Record<string, number>>): string[] {
  const told = revocationsIn(token);
  return Object.entries(known).flatMap(([key, untilS]) => ((told[key] ?? 0) < untilS ? key : []));
}

/** Whether the broker holds bars that have all had their time. They slow it until the next {@link pushAccount}. */
export async function holdsOldBars(
  systemLink: Link,
  trust: Trust,
): Promise<Outcome<boolean, PushRefusal>> {
  const held = await ask(systemLink, lookupSubject(trust), '');
  return held.kind === 'done' ? done(areBarsOver(mappingsIn(held.value), nowS())) : held;
}

/** Whether the broker takes a key for the account's users beside the one that signs here, as by a token that has landed late (ADR 124). */
export async function takesOtherSigner(
  systemLink: Link,
  trust: Trust,
  account: Account,
): Promise<Outcome<boolean, PushRefusal>> {
  const held = await ask(systemLink, lookupSubject(trust, account), '');
  if (held.kind !== 'done') return held;
  const ours = trust.signer(account).getPublicKey();
  return done((claimsOf(held.value)?.nats.signing_keys ?? []).some((key) => key !== ours));
}

const nowS = (): number => Math.floor(Date.now() / 1000);

/** Waits a second at most, whatever the clock has done. */
async function endOfSecond(atS: number): Promise<void> {
  const restMs = Math.min(1000, (atS + 1) * 1000 - Date.now());
  if (restMs > 0) await new Promise((ok) => setTimeout(ok, restMs + TIMER_EARLY_MS_MAX));
}

const ask = (systemLink: Link, subject: string, body: string) =>
  asking(systemLink, subject, async () =>
    done((await systemLink.nc.request(subject, body, { timeout: PUSH_TIMEOUT_MS })).string()),
  );

/** Of the tokens of a majority, or of those who answer. A broker that is just back has an old one, without the latest bars. */
async function newestOf(
  systemLink: Link,
  subject: string,
  quorum: number,
): Promise<Outcome<string, PushRefusal>> {
  const tokens = await tokensOf(systemLink, subject, quorum);
  if (tokens.kind !== 'done') return tokens;
  const dateOf = (token: string): number => claimsOf(token)?.iat ?? 0;
  const [newest] = tokens.value.sort((a, b) => dateOf(b) - dateOf(a));
  return newest === undefined ? unknown('timeout') : done(newest);
}

/** Of the first so many brokers, or of those who answer. */
const tokensOf = (systemLink: Link, subject: string, brokers: number) =>
  asking(systemLink, subject, async () => {
    const tokens: string[] = [];
    const answers = await systemLink.nc.requestMany(subject, '', {
      maxWait: PUSH_TIMEOUT_MS,
      strategy: 'stall',
      stall: NEXT_ANSWER_WITHIN_MS,
    });
    for await (const answer of answers) if (tokens.push(answer.string()) === brokers) break;
    return done(tokens);
  });

/** Each broker that hears it answers for itself. Gives the time of one of them in ms; 0 where that tells none. */
const tell = (systemLink: Link, token: string, quorum: number) =>
  asking(systemLink, UPDATE_SUBJECT, async (): Promise<Outcome<number, PushRefusal>> => {
    const { nc } = systemLink;
    const answers =
      quorum === 1
        ? [await nc.request(UPDATE_SUBJECT, token, { timeout: PUSH_TIMEOUT_MS })]
        : await nc.requestMany(UPDATE_SUBJECT, token, { maxWait: PUSH_TIMEOUT_MS });
    const takers = new Set<string | undefined>();
    let rejection: string | undefined;
    for await (const answer of answers) {
      const { server, data, error } = JSON.parse(answer.string()) as UpdateAnswer;
      if (data?.code === 200) takers.add(server?.id);
      else rejection = error?.description ?? answer.string();
      if (takers.size >= quorum) return done(Date.parse(server?.time ?? '') || 0);
    }
    return rejection === undefined ? TOO_FEW : refused('rejected', rejection);
  });

interface UpdateAnswer {
  readonly server?: { readonly id?: string; readonly time?: string };
  readonly data?: { readonly code?: number };
  readonly error?: { readonly description?: string };
}

async function asking<T>(
  systemLink: Link,
  subject: string,
  request: () => Promise<Outcome<T, PushRefusal>>,
): Promise<Outcome<T, PushRefusal>> {
  if (!systemLink.connected) return unknown('disconnected');
  let denied = false;
  const stop = systemLink.onDenied((d) => {
    denied ||= d.operation === 'publish' && d.subject === subject;
  });
  try {
    return await request();
  } catch (e) {
    if (denied) return refused('permission-denied', subject);
    return unknown(thrownText(e));
  } finally {
    stop();
  }
}
