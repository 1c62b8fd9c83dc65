import { randomBytes } from 'node:crypto';
import {
  type Auth,
  AuthorizationError,
  ConnectionError,
  InvalidArgumentError,
  type NatsConnection,
  type Server,
  UserAuthenticationExpiredError,
} from '@nats-io/nats-core';
import { connect } from '@nats-io/transport-node';
import { API_HEAD, type ErrorCode, Plane3Error, thrownText } from '@plane3/protocol';
import {
  abandonDial,
  dialOnWhenRefused,
  isGreetedUnproved,
  onDialFailed,
  UngreetedError,
} from './client-internals.ts';
import { type Credential, type CredentialSource, readCredential } from './credential.ts';
import type { LinkOptions } from './link-types.ts';
import { demanded, tlsOptions } from './transport.ts';

const CONNECT_TIMEOUT_MS = 5_000;
/** A listener that closes after so long without a word waited for the client to begin. */
const SILENCE_MS = 1_000;
const PING_INTERVAL_MS = 5_000;
const RECONNECT_DELAY_MS = 100;
/** Ceiling of the back-off while no credential is accepted: half as much again by chance. */
const CREDENTIAL_DELAY_MAX_MS = 3_000;
const DETOUR_MS = 60_000;

/** The broker that answered behind a silent one, or was found not to be cut off: a process opens many links, and each would wait again. */
let detour: { readonly server: string; readonly untilMs: number } | undefined;

/** For a minute the links that this process opens begin with the broker of that connection. */
export function beginWithBrokerOf(nc: NatsConnection): void {
  detour = { server: nc.getServer(), untilMs: performance.now() + DETOUR_MS };
}

export interface Dialled {
  readonly nc: NatsConnection;
  readonly dialler: Dialler;
  readonly userKey: string;
  readonly inboxPrefix: string;
  readonly privateHead: string;
  readonly payloadBytesMax: number;
}

/** The first connect, with all that later dials of the same connection need. */
export async function dial(options: LinkOptions): Promise<Dialled> {
  const { credentials, connectTimeoutMs = CONNECT_TIMEOUT_MS } = options;
  const transport = demanded(options.transport, options.servers);
  const credential = credentials === undefined ? undefined : readCredential(credentials);
  const userKey = credential?.userKey ?? '';
  const inboxPrefix = `_INBOX_${userKey === '' ? randomBytes(16).toString('hex') : userKey}`;
  const dialler = new Dialler(credentials, userKey);
  const beganMs = performance.now();
  if (detour !== undefined && beganMs < detour.untilMs) dialler.preferred = detour.server;
  const connecting = bounded(dialler, connectTimeoutMs * Math.max(1, options.servers.length), () =>
    connect({
      name: options.name,
      servers: [...options.servers],
      reconnectToServer: (pool) => dialler.choose(pool),
      tls: tlsOptions(transport),
      authenticator: (nonce) => dialler.authenticate(nonce),
      reconnectDelayHandler: () => dialler.delayMs(),
      inboxPrefix,
      timeout: connectTimeoutMs,
      pingInterval: options.pingIntervalMs ?? PING_INTERVAL_MS,
      maxPingOut: 2,
      maxReconnectAttempts: -1,
      noAsyncTraces: true,
      noEcho: options.echo === false,
    }).then(withProvedGreeting),
  );
  const nc = await connecting.catch((e: unknown) => {
    throw asPlane3Error(e, { ...options, transport }, performance.now() - beganMs);
  });
  if (performance.now() - beganMs >= connectTimeoutMs) beginWithBrokerOf(nc);
  dialler.adopt(nc);
  const privateHead = credential?.privateHead ?? API_HEAD;
  const payloadBytesMax = credential?.payloadBytesMax ?? Infinity;
  return { nc, dialler, userKey, inboxPrefix, privateHead, payloadBytesMax };
}

async function withProvedGreeting(nc: NatsConnection): Promise<NatsConnection> {
  try {
    if (isGreetedUnproved(nc)) await nc.flush();
    return nc;
  } catch (e) {
    await nc.close();
    throw e;
  }
}

/**
 * What decides about a dial: the credential, the back-off, and whether the link is still wanted.
 */
export class Dialler {
  readonly userKey: string;
  closing = false;
  /** The broker of the next dial, and of that one only. */
  preferred: string | undefined;
  /** Told when the reason why no credential can be presented appears or changes. */
  onUnavailable: (e: Plane3Error) => void = () => {};
  /** Told each check of TLS that fails at a reconnect, once until it is connected again. */
  onTlsFailed: (code: string) => void = () => {};
  /** What about the credential keeps it from connecting; undefined: nothing that is known. */
  trouble: Plane3Error | undefined;
  readonly #source: CredentialSource | undefined;
  #nc: NatsConnection | undefined;
  /** The broker of the last connection, until the next dial. */
  #last: string | undefined;
  #failures = 0;
  #reported = '';
  readonly #tlsFailures = new Set<string>();

  constructor(source: CredentialSource | undefined, userKey: string) {
    this.#source = source;
    this.userKey = userKey;
  }

  /** From now on a dial is abandoned where before the connect had failed as a whole. */
  adopt(nc: NatsConnection): void {
    this.#nc = nc;
    this.#last = nc.getServer();
    dialOnWhenRefused(nc);
    onDialFailed(nc, (why) => {
      this.#lookAgain();
      const code = systemCode(why) ?? '';
      if (!TLS_CODE.test(code) || this.#tlsFailures.has(code)) return;
      this.#tlsFailures.add(code);
      this.onTlsFailed(code);
    });
  }

  /**
   * `null` leaves it to the client, which takes one after the other; its pick is the pool's last. After a loss
   * that may be the same broker, and a silent one costs a whole dial: another that was given comes first.
   */
  choose(pool: readonly Server[]): Server | null {
    const [preferred, last] = [this.preferred, this.#last];
    this.preferred = undefined;
    this.#last = undefined;
    if (preferred === undefined && last !== undefined)
      return pool.findLast((s) => s.listen !== last && !s.gossiped) ?? null;
    return pool.find((s) => s.listen === preferred) ?? null;
  }

  /** The client asks for it after the greeting, and after the TLS handshake where there is one. */
  authenticate(nonce: string | undefined): Auth {
    if (this.closing) return this.#abandon(new Plane3Error('cancelled'));
    if (this.#source === undefined) return undefined;
    try {
      const auth = this.#usable(this.#source).authenticate(nonce);
      this.#foundUsable();
      return auth;
    } catch (e) {
      const error =
        e instanceof Plane3Error ? e : new Plane3Error('credential-unreadable', { cause: e });
      return this.#abandon(error);
    }
  }

  /** No broker has asked for the credential. What was wrong with it may be mended, and is not to be blamed for the outage. */
  #lookAgain(): void {
    if (this.#source === undefined || this.trouble === undefined) return;
    try {
      this.#usable(this.#source);
      this.#foundUsable();
    } catch {
      // The next dial that gets so far tells why.
    }
  }

  /** Whether the broker takes it only the broker can say. */
  #foundUsable(): void {
    if (this.trouble?.code !== 'credential-refused') this.trouble = undefined;
    this.#reported = '';
  }

  #usable(source: CredentialSource): Credential {
    const credential = readCredential(source);
    if (credential.userKey !== this.userKey)
      // Its rights would not cover this link's reply inbox: every answer would be lost.
      throw new Plane3Error('credential-unreadable', {
        detail: 'it is of another user',
        context: { otherUser: true },
      });
    return credential;
  }

  #abandon(error: Plane3Error): undefined {
    if (this.#nc === undefined) throw error; // the first connect fails as a whole
    this.#failures++;
    this.trouble = error;
    abandonDial(this.#nc, error.code);
    if (error.message !== this.#reported) {
      this.#reported = error.message;
      this.onUnavailable(error);
    }
    return undefined;
  }

  /** The broker said no; true where that is news. */
  refused(error: Error): boolean {
    const isFirst = this.#failures++ === 0;
    // That ends a connection, and says nothing of the credential that the next dial will read.
    if (error instanceof UserAuthenticationExpiredError) return isFirst;
    const isNews = this.trouble?.code !== 'credential-refused';
    this.trouble = new Plane3Error('credential-refused', { detail: error.message });
    return isNews;
  }

  accepted(): void {
    this.#last = this.#nc?.getServer();
    this.trouble = undefined;
    this.#failures = 0;
    this.#reported = '';
    this.#tlsFailures.clear();
  }

  delayMs(): number {
    const backOffMs = RECONNECT_DELAY_MS * 2 ** Math.min(this.#failures, 10);
    return Math.min(backOffMs, CREDENTIAL_DELAY_MAX_MS) * (1 + Math.random() / 2);
  }
}

async function bounded(
  dialler: Dialler,
  timeoutMs: number,
  dial: () => Promise<NatsConnection>,
): Promise<NatsConnection> {
  const dialling = dial();
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => {
      dialler.closing = true; // a dial that ends later presents nothing
      dialling.then(
        (nc) => nc.close(),
        () => {},
      );
      reject(new LateError(`no connection in ${timeoutMs} ms`));
    }, timeoutMs);
  });
  try {
    return await Promise.race([dialling, late]);
  } finally {
    clearTimeout(timer);
  }
}

class LateError extends Error {}

/**
 * The broker has looked at the credential and said no. That it had to wait too long for one, as
 * with a process that does not get to run, has the same class and is told apart by its text alone.
 */
export const isRefusal = (e: unknown): e is Error =>
  e instanceof UserAuthenticationExpiredError ||
  (e instanceof AuthorizationError && !/Authentication Timeout/i.test(e.message));

/** Why a first connect failed, by class and system error code, never by text; and which broker. */
function asPlane3Error(
  e: unknown,
  { transport, servers }: LinkOptions,
  tookMs: number,
): Plane3Error {
  if (e instanceof Plane3Error) return e;
  const failed = (code: ErrorCode, why: string): Plane3Error =>
    new Plane3Error(code, { detail: `${servers.join(', ')}: ${why}`, cause: e });
  const text = thrownText(e);
  if (isRefusal(e)) return failed('credential-refused', text);
  const cause = (e as { cause?: unknown } | undefined)?.cause;
  const code = systemCode(e) ?? systemCode(cause);
  if (code === 'CERT_HAS_EXPIRED')
    return new Plane3Error('transport-refused', {
      detail: `${servers.join(', ')}: its certificate, or that of its authority, has expired (${code})`,
      help: 'renew it, and have the broker read it anew',
      context: { certificateExpired: true },
      cause: e,
    });
  if (code !== undefined)
    return failed(TLS_CODE.test(code) ? 'transport-refused' : 'broker-unreachable', code);
  // A broker that goes away is quick about it; one that waits for TLS first gives up after two seconds.
  if (e instanceof UngreetedError)
    return tookMs > SILENCE_MS && !(transport.kind === 'tls' && transport.handshakeFirst)
      ? failed('transport-refused', `${text}, as if it expected TLS first`)
      : failed('broker-unreachable', text);
  // What is left is a greeting that is none, or does not go with the options.
  const mismatch = e instanceof ConnectionError || e instanceof InvalidArgumentError;
  if (mismatch && transport.kind === 'tls') return failed('transport-refused', text);
  return failed('broker-unreachable', text);
}

const TLS_CODE =
  /^(ERR_TLS|ERR_SSL|ERR_OSSL|CERT_|UNABLE_TO_|DEPTH_ZERO|SELF_SIGNED|INVALID_(CA|PURPOSE)|PATH_LENGTH_|EPROTO$)/;

const systemCode = (e: unknown): string | undefined => {
  const code = (e as { code?: unknown } | undefined)?.code;
  return typeof code === 'string' ? code : undefined;
};

/** Of a link's `credentialTrouble`: the credential that there is now has another key, so only a new link can use it. */
export const isOfOtherUser = (trouble: Plane3Error | undefined): boolean =>
  trouble?.context['otherUser'] === true;
