import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { fingerprintOf, type Logger, logLink, RenewalLease, storeProof } from '@plane3/deliveryd';
import { Bucket, isOfOtherUser, type Link, leaveIfCutOff } from '@plane3/link';
import { codedText, leaseKey, leaseRowSchema, parseRecord } from '@plane3/protocol';
import { type StandingCredential, TrustStore, writeSecretFile } from '@plane3/space';
import { type MeshContext, openStanding } from './context.ts';
import {
  credentialState,
  OF_MANAGER,
  READ_BY_DAEMON,
  renewStanding,
  STANDING,
} from './credentials.ts';
import { Holder } from './holder.ts';
import { mtimeOf } from './last-words.ts';
import { ifFree } from './mesh-lock.ts';
import { proved } from './proved.ts';

/** The longest and the shortest time between two looks; in between the next renewal decides. */
const LOOK_MS_MAX = 15_000;
const LOOK_MS_MIN = 250;
/** After a pass that did not get everything done. */
const RETRY_MS = 1_000;
const PROOF_DEADLINE_MS = 2_000;
/** The daemon proves each credential and dials anew with it, connection by connection. */
export const ADOPT_DEADLINE_MS = 20_000;

/** Signed under the mesh's lock: whoever has that may be changing the key. */
const SYSTEM_PAIR: readonly StandingCredential[] = ['membership-observer', 'connection-evictor'];
const REST = STANDING.filter(
  (n) => ![...OF_MANAGER, ...READ_BY_DAEMON, ...SYSTEM_PAIR].includes(n),
);

/** `standby`: another manager owns the renewal. `refused`: the daemon reads another store. */
export interface RenewalReport {
  readonly state: 'owner' | 'standby' | 'refused' | 'failing';
  readonly reason: string | null;
  /** They are signed, and the daemon keeps what it has: the next one takes them. */
  readonly kept?: true;
  readonly asOf: number;
}

const reportFile = (mesh: MeshContext): string =>
  path.join(mesh.paths.credentialsFolder, 'renewal.json');

/** What the manager said last; undefined: it never did. */
export function lastReport(mesh: MeshContext): RenewalReport | undefined {
  try {
    return JSON.parse(readFileSync(reportFile(mesh), 'utf8')) as RenewalReport;
  } catch {
    return undefined;
  }
}

/** Fingerprints of the daemon's credentials as they lie in this root. */
export const writtenForDaemon = ({ paths }: MeshContext): string[] =>
  READ_BY_DAEMON.map((n) => fingerprintOf(readFileSync(paths.credential(n))));

/**
 * One owner of renewal. Each pass looks at the files themselves, so that neither a restart nor a
 * suspended machine moves a renewal: those of the manager first, because it asks for everything
 * else with them; the others only as the holder of the renewal lease, and the daemon's only once
 * the daemon has proved that it reads the store that is written here.
 */
export class Renewal {
  readonly #mesh: MeshContext;
  readonly #log: Logger;
  #link: Link | undefined;
  #lease: RenewalLease | undefined;
  /** Leases of the space: who is in charge of delivery. */
  #rows: Bucket | undefined;
  /** Incarnation of the daemon that has proved its store, and when the files were written. */
  #proved: string | undefined;
  #unadopted = false;
  /** Questions under way. */
  #holder: Holder | undefined;
  #closed = false;
  readonly #known = new Map<StandingCredential, { writtenMs: number; renewAtMs: number }>();
  #told = '';

  constructor(mesh: MeshContext, log: Logger) {
    this.#mesh = mesh;
    this.#log = log;
  }

  /** Answers after how long the next look is due. Never throws. */
  async pass(): Promise<number> {
    let report: Omit<RenewalReport, 'asOf'>;
    try {
      report = await this.#pass();
    } catch (e) {
      const reason = codedText(e);
      report = { state: 'failing', reason };
    }
    this.#tell(report);
    if (report.state === 'failing' || this.#unadopted) return RETRY_MS;
    const retryMs = report.state === 'owner' ? LOOK_MS_MIN : RETRY_MS;
    return Math.min(LOOK_MS_MAX, Math.max(retryMs, (await this.#dueMs()) - Date.now()));
  }

  /**
   * When the next one is due. Files that nobody has written since are not read again: to verify a
   * token takes 10 ms, and this process looks for as long as the mesh lives.
   */
  async #dueMs(): Promise<number> {
    const { paths } = this.#mesh;
    for (const name of STANDING) {
      const file = statSync(paths.credential(name), { throwIfNoEntry: false });
      const writtenMs = file?.mtimeMs ?? 0;
      if (this.#known.get(name)?.writtenMs === writtenMs) continue;
      const { renewAtMs } = await credentialState(paths, name, Date.now());
      this.#known.set(name, { writtenMs, renewAtMs: this.#isKeptUp(name) ? renewAtMs : Infinity });
    }
    return Math.min(...[...this.#known.values()].map((k) => k.renewAtMs));
  }

  /** A mesh may do without an evictor (I32): one that was taken away is not issued anew unasked. */
  #isKeptUp(name: StandingCredential): boolean {
    return name !== 'connection-evictor' || existsSync(this.#mesh.paths.credential(name));
  }

  /** Also ends a pass under way: what it asked is not waited for. */
  async close(): Promise<void> {
    this.#closed = true;
    await Promise.all([this.#holder?.close(), this.#endLink()]);
  }

  async #endLink(): Promise<void> {
    await this.#lease?.release();
    await this.#link?.close();
  }

  async #pass(): Promise<Omit<RenewalReport, 'asOf'>> {
    const own = await this.#renew(OF_MANAGER);
    const lease = await this.#leaseLink(own);
    const taken = await lease.seek();
    if (taken !== undefined) {
      await this.#inCharge().catch(() => {}); // it may be this broker that is in the way
      const isOther = taken.code === 'lease-held' || taken.code === 'lease-not-expired';
      return { state: isOther ? 'standby' : 'failing', reason: taken.message };
    }
    const other = await this.#otherStore();
    if (other === undefined && (await this.#renew(READ_BY_DAEMON)).length > 0)
      this.#unadopted = true;
    const refused = other === undefined && this.#unadopted ? await this.#adopt() : undefined;
    await this.#renew(REST);
    if (SYSTEM_PAIR.some((n) => (this.#known.get(n)?.renewAtMs ?? 0) <= Date.now()))
      await ifFree(this.#mesh, () => this.#renew(SYSTEM_PAIR));
    if (other !== undefined) return { state: 'refused', reason: other, kept: true };
    return refused === undefined
      ? { state: 'owner', reason: null }
      : { state: 'failing', reason: refused, kept: true };
  }

  async #renew(only: readonly StandingCredential[]): Promise<StandingCredential[]> {
    if ((await this.#dueMs()) > Date.now()) return [];
    const { names, paths, root, space } = this.#mesh;
    const trust = new TrustStore(root).open(space);
    const renewed = await renewStanding({
      trust,
      names,
      paths,
      nowMs: Date.now(),
      only: only.filter((name) => this.#isKeptUp(name)),
      together: true,
    });
    if (renewed.length > 0)
      this.#log.info({ event: 'manager.renewed', component: 'manager', renewed }, 'renewed');
    return renewed;
  }

  async #leaseLink(renewed: readonly StandingCredential[]): Promise<RenewalLease> {
    if (this.#link !== undefined && renewed.includes('manager-vault')) await this.#link.redial();
    // A link is of one key for good, and a file that was lost is issued anew for another.
    // Any other trouble passes, and a new link would have to wait for the lease of the old one.
    if (isOfOtherUser(this.#link?.credentialTrouble) && !this.#closed) {
      await this.#endLink();
      this.#link = undefined;
    }
    if (this.#link === undefined || this.#lease === undefined) {
      this.#link = (await openStanding(this.#mesh, 'manager-vault')).link;
      if (this.#closed) {
        await this.#link.close(); // `close` has not seen this one
        throw new Error('closed during the pass');
      }
      this.#lease = new RenewalLease(this.#link, this.#mesh.names);
      // By that `status` knows when a broker died, where no daemon was there to see it.
      this.#link.onEvent((e) => logLink(this.#log, 'manager', e));
      this.#rows = new Bucket(this.#link, undefined, this.#mesh.names.buckets.lease);
    }
    return this.#lease;
  }

  /** Incarnation of the daemon that holds the lease now. A broker that goes on not to say it is left (ADR 109). */
  async #inCharge(): Promise<string | undefined> {
    if (this.#link === undefined || this.#rows === undefined) return undefined;
    const read = await this.#rows.get(leaseKey(0));
    leaveIfCutOff(this.#link, read);
    const row = proved(read);
    return row === undefined ? undefined : parseRecord(leaseRowSchema, row.value)?.incarnation;
  }

  /**
   * Why the daemon in charge does not read what is written here; undefined: it does, or there is
   * none. Asked anew for every process that takes charge, and after each writing: until then a copy passes.
   */
  async #otherStore(): Promise<string | undefined> {
    const inCharge = await this.#inCharge();
    const { paths } = this.#mesh;
    const writtenMs = () => READ_BY_DAEMON.map((n) => mtimeOf(paths.credential(n)));
    const asked = [inCharge, ...writtenMs()].join();
    if (inCharge === undefined || asked === this.#proved) return undefined;
    if (writtenMs().includes(undefined)) return undefined; // a lost file is issued anew first
    const holder = await this.#open();
    try {
      const files = READ_BY_DAEMON.map((n) => readFileSync(paths.credential(n)));
      const challenge = randomBytes(24).toString('hex');
      const where = READ_BY_DAEMON.map((n) => paths.credential(n)).join(', ');
      const proof = storeProof({ role: 'renewer', challenge, files });
      const answer = await holder.call(
        'store-identity',
        { challenge, proof, where },
        PROOF_DEADLINE_MS,
      );
      if (answer?.ok !== true) return undefined; // it starts or goes: the next pass asks again
      if (asked !== [inCharge, ...writtenMs()].join()) return undefined; // renewed by hand meanwhile
      if (answer.data.proof !== storeProof({ role: 'daemon', challenge, files }))
        return `the daemon reads ${answer.data.where}, renewed is ${where}`;
      this.#proved = asked;
      return undefined;
    } finally {
      await holder.close();
    }
  }

  async #open(): Promise<Holder> {
    this.#holder = await Holder.open(this.#mesh, 'manager');
    if (this.#closed) await this.#holder.close();
    return this.#holder;
  }

  /** Done once the daemon has in force what lies in the files; with no daemon there is nobody to. */
  async #adopt(): Promise<string | undefined> {
    if ((await this.#inCharge()) === undefined) return undefined;
    const holder = await this.#open();
    try {
      const answer = await holder.call('reload-creds', {}, ADOPT_DEADLINE_MS);
      if (answer?.ok !== true) return `not adopted: ${answer?.message ?? 'nobody in charge'}`;
      const written = writtenForDaemon(this.#mesh);
      const kept = answer.data.credentials.find(
        (c) => c.fingerprint === null || !written.includes(c.fingerprint),
      );
      if (kept !== undefined) {
        this.#proved = undefined;
        return `not adopted: ${kept.name} from ${kept.where}: ${kept.reason ?? 'another store'}`;
      }
      this.#unadopted = false;
      this.#log.info({ event: 'manager.adopted', component: 'manager' }, 'the daemon uses them');
      return undefined;
    } finally {
      await holder.close();
    }
  }

  /** One line and one file per change. */
  #tell(report: Omit<RenewalReport, 'asOf'>): void {
    const text = JSON.stringify(report);
    if (text === this.#told || this.#closed) return;
    this.#told = text;
    const line = { event: `manager.${report.state}`, component: 'manager', reason: report.reason };
    if (report.state === 'owner') this.#log.info(line, 'owns the renewal');
    else this.#log.warn(line, 'does not renew everything');
    try {
      writeSecretFile(reportFile(this.#mesh), JSON.stringify({ ...report, asOf: Date.now() }));
    } catch {
      this.#told = ''; // a full disk: the next pass tells it again
    }
  }
}
