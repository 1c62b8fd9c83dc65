import type { CredentialInForce, StatusPart } from '@plane3/endpoint';
import { type CredentialFacts, credentialFacts, type Link, type LinkOptions } from '@plane3/link';
import { type ErrorCode, isPlane3Error, Plane3Error, shownSubject } from '@plane3/protocol';
import { shareSpent } from '@plane3/space';
import { leaveCutOff } from './cut-off.ts';
import { fingerprintOf } from './fingerprint.ts';
import { logLink } from './link-log.ts';
import type { Logger } from './log.ts';
import { dial, MESH_CREDENTIALS, type Mesh, type MeshCredential } from './mesh.ts';

/** How often the daemon looks by itself at how much of its credentials' time is left. */
const LOOK_MS = 250;
/**
 * The renewer asks for adoption at three quarters of a lifetime. From this share on the daemon
 * looks into its store by itself, in case nobody asked.
 */
const SELF_ADOPT_SHARE = 0.8;
/** From this share on a credential without a successor is shown as degraded. */
const DEGRADED_SHARE = 0.9;
/** A proof or a new dial that did not reach the broker is repeated after this time, then after twice as long. */
const RETRY_MIN_MS = 500;
const RETRY_MAX_MS = 30_000;
/** Faults of the way to the broker: they say nothing about the file. */
const UNREACHED: readonly ErrorCode[] = ['broker-unreachable', 'transport-refused'];

/** One connection and the file that the broker accepted on it. */
interface Standing {
  readonly link: Link;
  readonly credential: MeshCredential;
  accepted: Uint8Array;
  /** Of that, a moment later. */
  facts?: CredentialFacts;
  /** The first subject that delivery needed and the broker refused since it has accepted that. */
  lacks?: string | undefined;
}

/** As their files are called. */
const SHOWN: Readonly<Record<MeshCredential, string>> = {
  delivery: 'delivery',
  vault: 'delivery-vault',
};

/** What was found in the store and not put in force. */
interface Kept {
  readonly fingerprint: string | null;
  readonly reason: string;
  /** Absent: the file itself was refused. `atMs` is of the monotonic clock. */
  readonly retry?: { readonly afterMs: number; readonly atMs: number };
}

/** The log has said so already. */
const isStillUnreached = (before: Kept | undefined, now: Kept | 'adopted'): boolean =>
  now !== 'adopted' &&
  now.retry !== undefined &&
  before?.retry !== undefined &&
  now.fingerprint === before.fingerprint;

/**
 * The daemon's connections under its standing credentials. Each reads its credential at every
 * connect. A renewed one is adopted by dialling anew, one connection after the other, once the
 * broker has accepted it on a connection of its own; until then those that stand stay as they are.
 */
export class StandingLinks {
  readonly #mesh: Mesh;
  readonly #log: Logger;
  readonly #standing = new Set<Standing>();
  /** Of the last connect: for while no connection stands. */
  readonly #lastFacts = new Map<MeshCredential, CredentialFacts>();
  readonly #kept = new Map<MeshCredential, Kept>();
  readonly #sinceMs = Date.now();
  readonly #timer: NodeJS.Timeout;
  #adopting: Promise<CredentialInForce[]> | undefined;
  #reloads = 0;
  #isStopped = false;

  constructor(mesh: Mesh, log: Logger) {
    this.#mesh = mesh;
    this.#log = log;
    this.#timer = setInterval(() => this.#look(), LOOK_MS);
    this.#timer.unref();
  }

  /**
   * `delivers`: it is no lodger's, so a right that it lacks degrades the daemon.
   * `streams`: on a cluster it leaves a broker that knows no leader of one of them.
   * @throws Plane3Error as `openLink`
   */
  async open(
    name: string,
    credential: MeshCredential,
    streams: readonly string[],
    { delivers, ...o }: Pick<LinkOptions, 'echo'> & { readonly delivers?: true } = {},
  ): Promise<Link> {
    let read: Uint8Array = new Uint8Array(0);
    let reloadsAtRead = 0;
    const link = await dial(this.#mesh, {
      ...o,
      name: `deliveryd-${name}`,
      credentials: () => {
        read = this.#mesh[credential]();
        reloadsAtRead = this.#reloads;
        return read;
      },
      onEvent: (e) => logLink(this.#log, name, e),
    });
    if (this.#mesh.servers.length > 1)
      leaveCutOff(link, streams, (why) =>
        this.#log.warn({ event: 'link.lost', component: `link.${name}` }, `${why}; dials anew`),
      );
    const standing: Standing = { link, credential, accepted: read };
    this.#standing.add(standing);
    link.onRestored(() => {
      standing.accepted = read;
      standing.lacks = undefined;
      void this.#learn(standing);
      void this.#catchUp(reloadsAtRead);
    });
    link.onDenied(({ subject }) => {
      // An agent may name a subject for an answer, but none in the vault or under the private head.
      const shown = shownSubject(subject, link.privateHead);
      if (delivers && (credential === 'vault' || shown !== subject)) standing.lacks ??= shown;
    });
    link.onEvent((e) => e.kind === 'closed' && this.#standing.delete(standing));
    await this.#learn(standing);
    void this.#catchUp(reloadsAtRead);
    return link;
  }

  /** A dial that began before an adoption was passed over by that, which may still run. */
  async #catchUp(reloadsAtRead: number): Promise<void> {
    if (reloadsAtRead === this.#reloads) return;
    await this.#adopting;
    if (!this.#isStopped && this.#holdsNew()) await this.reload();
  }

  /** Reads the store again and puts what it holds in force, or says why not. One at a time. */
  async reload(): Promise<CredentialInForce[]> {
    this.#reloads++;
    if (this.#adopting !== undefined) {
      const told = await this.#adopting;
      // It may have read the store before the file was there for which this is asked.
      if (this.#isStopped || !this.#holdsNew()) return told;
    }
    this.#adopting ??= this.#adoptAll().finally(() => {
      this.#adopting = undefined;
    });
    return this.#adopting;
  }

  /** How long the credentials in force last, what they lack, and why a newer one is not. */
  part(): StatusPart {
    const nowMs = Date.now();
    const facts: Record<string, string> = {};
    const counters: Record<string, number> = {};
    const bad: string[] = [];
    for (const credential of MESH_CREDENTIALS) {
      const own = this.#factsOf(credential);
      if (own === undefined) continue;
      const name = SHOWN[credential];
      const kept = this.#kept.get(credential);
      if (kept !== undefined) bad.push(`${name} in the store is not in force: ${kept.reason}`);
      if (own.expiresAtMs === undefined) continue;
      counters[`${name}.left_seconds`] = Math.round((own.expiresAtMs - nowMs) / 1_000);
      facts[name] = `expires ${new Date(own.expiresAtMs).toISOString()}`;
      const spent = shareSpent(own, nowMs);
      counters[`${name}.spent_ratio`] = spent;
      if (spent >= 1) bad.push(`${name} is expired`);
      else if (spent >= DEGRADED_SHARE) bad.push(`${name} ends soon and is not renewed`);
    }
    for (const { credential, lacks } of this.#standing)
      if (lacks !== undefined) bad.push(`${SHOWN[credential]} lacks the right to ${lacks}`);
    const state = bad.length === 0 ? 'serving' : 'degraded';
    const reason = bad.length === 0 ? {} : { reason: bad.join('; ').slice(0, 1_024) };
    return { state, since: this.#sinceMs, ...reason, counters, facts };
  }

  stop(): void {
    this.#isStopped = true;
    clearInterval(this.#timer);
  }

  /** Also while a file in the store is refused: whoever repairs it need not ask. */
  #look(): void {
    const isDue = MESH_CREDENTIALS.map((name) => this.#factsOf(name)).some(
      (f) => f !== undefined && shareSpent(f, Date.now()) >= SELF_ADOPT_SHARE,
    );
    if ((isDue || this.#kept.size > 0) && this.#holdsNew()) void this.reload();
  }

  /** A file that was refused once is not tried again until it is another one; one unjudged is. */
  #holdsNew(): boolean {
    return MESH_CREDENTIALS.some((name) => {
      const found = this.#fingerprintInStore(name);
      if (found === null) return false;
      const kept = this.#kept.get(name);
      if (kept?.retry !== undefined && performance.now() >= kept.retry.atMs) return true;
      const isInForce = found === this.#inForce(name);
      return kept === undefined ? !isInForce : isInForce || found !== kept.fingerprint;
    });
  }

  async #adoptAll(): Promise<CredentialInForce[]> {
    const all: CredentialInForce[] = [];
    for (const name of MESH_CREDENTIALS) {
      const before = this.#kept.get(name);
      const kept = await this.#adopt(name);
      if (kept === 'in-force' || kept === 'adopted') this.#kept.delete(name);
      else this.#kept.set(name, kept);
      const state = typeof kept === 'string' ? kept : 'kept';
      const reason = typeof kept === 'string' ? {} : { reason: kept.reason.slice(0, 1_024) };
      const own = this.#factsOf(name);
      const told: CredentialInForce = {
        name: SHOWN[name],
        state,
        fingerprint: this.#inForce(name) ?? null,
        expiresAt: own?.expiresAtMs ?? null,
        where: this.#mesh.where(name),
        ...reason,
      };
      all.push(told);
      if (kept !== 'in-force' && !isStillUnreached(before, kept)) this.#tell(told);
    }
    return all;
  }

  async #adopt(name: MeshCredential): Promise<'in-force' | 'adopted' | Kept> {
    const own = [...this.#standing].filter((s) => s.credential === name);
    const fingerprint = this.#fingerprintInStore(name);
    if (fingerprint !== null && this.#inForce(name) === fingerprint) return 'in-force';
    try {
      await this.#prove(name, own[0]?.link.userKey);
    } catch (e) {
      const reason = isPlane3Error(e) ? `${e.code}: ${e.message}` : 'not a credentials file';
      if (!isPlane3Error(e) || !UNREACHED.includes(e.code)) return { fingerprint, reason };
      return this.#unreached(name, fingerprint, reason);
    }
    let undialled: string | undefined;
    for (const s of own) {
      // One that is lost at this moment reads the new file by itself when it comes back, and one
      // that its owner closes for the loss is opened with it.
      if (!s.link.connected || fingerprintOf(s.accepted) === fingerprint) continue;
      const dialled = await s.link.redial();
      if (dialled.kind === 'unknown' && this.#standing.has(s)) undialled ??= dialled.cause;
      await this.#learn(s); // the answer tells when it ends
    }
    return undialled === undefined ? 'adopted' : this.#unreached(name, fingerprint, undialled);
  }

  #unreached(name: MeshCredential, fingerprint: string | null, reason: string): Kept {
    const lastMs = this.#kept.get(name)?.retry?.afterMs;
    const afterMs = lastMs === undefined ? RETRY_MIN_MS : Math.min(2 * lastMs, RETRY_MAX_MS);
    return { fingerprint, reason, retry: { afterMs, atMs: performance.now() + afterMs } };
  }

  /** The broker itself says whether it takes it, on a connection that nobody else uses. */
  async #prove(name: MeshCredential, resident: string | undefined): Promise<void> {
    const candidate = this.#mesh[name]();
    const { userKey } = await credentialFacts(candidate);
    if (resident !== undefined && userKey !== resident)
      throw new Plane3Error('credential-unreadable', {
        detail: `it is of user ${userKey}, this daemon runs as ${resident}`,
      });
    const credentials = (): Uint8Array => candidate;
    const proof = await dial(this.#mesh, { name: 'deliveryd-proof', credentials });
    await proof.close();
  }

  /** The connections of a credential. A lost one counts only where all are: it reads the store when it comes back. */
  #counted(name: MeshCredential): Standing[] {
    const own = [...this.#standing].filter((s) => s.credential === name);
    const connected = own.filter((s) => s.link.connected);
    return connected.length > 0 ? connected : own;
  }

  /** Fingerprint that all of them were accepted with. */
  #inForce(name: MeshCredential): string | undefined {
    const all = new Set(this.#counted(name).map((s) => fingerprintOf(s.accepted)));
    return all.size === 1 ? [...all][0] : undefined;
  }

  /** Of the one that the broker ends first: another may have come back with a renewed file. */
  #factsOf(name: MeshCredential): CredentialFacts | undefined {
    const endOf = (f: CredentialFacts): number => f.expiresAtMs ?? Number.MAX_SAFE_INTEGER;
    const all = this.#counted(name).flatMap((s) => s.facts ?? []);
    return all.sort((a, b) => endOf(a) - endOf(b))[0] ?? this.#lastFacts.get(name);
  }

  /** `null`: there is none that can be read. */
  #fingerprintInStore(name: MeshCredential): string | null {
    try {
      return fingerprintOf(this.#mesh[name]());
    } catch {
      return null;
    }
  }

  async #learn(s: Standing): Promise<void> {
    s.facts = await credentialFacts(s.accepted);
    this.#lastFacts.set(s.credential, s.facts);
  }

  #tell(c: CredentialInForce): void {
    const { state, ...facts } = c;
    const line = { event: `credential.${state}`, component: 'credentials', ...facts };
    if (state === 'adopted') this.#log.info(line, 'a renewed credential is in force');
    else this.#log.error(line, 'the credential in the store was refused; the one before stays');
  }
}
