import type { Logger } from '@plane3/deliveryd';
import { pause } from '@plane3/link';
import { causeOf, isPlane3Error, unknown } from '@plane3/protocol';
import { type Trust, TrustStore } from '@plane3/space';
import {
  type AdminLinks,
  endForbiddenReads,
  holdsOldBars,
  LatePulls,
  unheardBrokers,
} from '@plane3/space/nats';
import { Absences } from './absences.ts';
import { type MeshContext, withAdmin } from './context.ts';
import { failureOf, missedKeys, notedKeys, revokedIn } from './kept-revoked.ts';
import { KeysLetIn } from './keys-let-in.ts';
import { otherRootRefusal } from './other-root.ts';
import { ReadsDue } from './reads-due.ts';

/** For so long a revoked key can be used at a broker that has forgotten it. */
const REVOCATIONS_LOOK_MS = 5_000;
/** At the end of a cut an older token can replace the one that all brokers have just shown, for a few seconds. */
const PULLS_LOOKS = 2;
/** No answer comes while a broker that has gone is replaced as leader. */
const SOME_BROKER = new Map([['', Infinity]]);

/** The manager's part, until it stops: nobody runs `up` when a broker elsewhere starts again, or a read is begun late. */
export async function keepRevoked(
  mesh: MeshContext,
  log: Logger,
  stop: AbortSignal,
): Promise<void> {
  const keeper = new RevocationKeeper(mesh, log, stop);
  let told: string | undefined;
  for (; !stop.aborted; await pause(REVOCATIONS_LOOK_MS, stop))
    try {
      await keeper.lookIfDue(new TrustStore(mesh.root).open(mesh.space));
      told = undefined;
    } catch (e) {
      // That the broker is away the renewal tells, and `cotal doctor` what it still lets in.
      if (!isPlane3Error(e) || e.code !== 'credential-unreadable' || e.message === told) continue;
      told = e.message;
      log.error(
        { event: 'manager.revocations-unread', component: 'manager', reason: told },
        e.help,
      );
    }
}

/** A look tells the broker what it lacks, then ends the reads and the pulls that revoked keys may have begun. */
class RevocationKeeper {
  readonly #mesh: MeshContext;
  readonly #log: Logger;
  readonly #stop: AbortSignal;
  readonly #isOwn: boolean;
  readonly #reads = new ReadsDue();
  readonly #absences = new Absences(0.9 * REVOCATIONS_LOOK_MS);
  readonly #letIn = new KeysLetIn();
  readonly #pulls = new LatePulls(PULLS_LOOKS);
  #areNotesUnread = false;
  #arePullsFailing = false;
  #isPushFailing = false;
  /** The last look has proved that the broker refuses all. */
  #isTold = false;

  constructor(mesh: MeshContext, log: Logger, stop: AbortSignal) {
    this.#stop = stop;
    this.#mesh = mesh;
    this.#log = log;
    this.#isOwn = mesh.record.broker === 'own';
  }

  async lookIfDue(trust: Trust): Promise<void> {
    const revoked = revokedIn(trust);
    const arePullsDue = this.#arePullsDue(trust);
    const isDue = !this.#isTold || this.#reads.isDue(performance.now()) || arePullsDue;
    if ((revoked.length > 0 || arePullsDue) && (!this.#isOwn || (isDue && (await this.#isOurs()))))
      await withAdmin(this.#mesh, (links) => this.#look(links), trust);
    // For the next look, when its command is through.
    this.#reads.revoked(revoked);
    this.#letIn.revoked(revoked);
  }

  #arePullsDue(trust: Trust): boolean {
    return this.#pulls.isDue || this.#letIn.isAnyUnnoted || this.#noted(trust).length > 0;
  }

  #noted(trust: Trust): string[] {
    const wereUnread = this.#areNotesUnread;
    this.#areNotesUnread = false;
    return notedKeys(trust, (why) => {
      this.#areNotesUnread = true;
      if (!wereUnread) this.#log.warn({ event: 'manager.pull-stays', component: 'manager' }, why);
    });
  }

  /** While ours is dead the broker of a copy may have its address: each would take on the other's revocations (ADR 81). */
  async #isOurs(): Promise<boolean> {
    return (await otherRootRefusal(this.#mesh.root, this.#mesh.space, 'manager')) === undefined;
  }

  async #look(links: AdminLinks): Promise<void> {
    const telling = this.#revokeAgain(links);
    // An own broker forgets none, but a command may be killed before its push. Reads are ended also where this fails.
    this.#isTold = await (this.#isOwn ? telling.catch(() => false) : telling);
    const wasAnyBack = await this.#wasAnyBack(links);
    if (wasAnyBack) this.#reads.hurry();
    // Before the reads, whose end may fail: the return would be forgotten.
    await this.#takeLetIn(links, wasAnyBack);
    if (this.#reads.isDue(performance.now())) await this.#endReads(links);
    if (this.#pulls.isDue) await this.#endPulls(links);
    if (this.#pulls.isDue) return;
    const settled = this.#letIn.refusedByAll;
    if (links.trust.letIn.remove(settled)) this.#letIn.settled(settled);
  }

  async #wasAnyBack(links: AdminLinks): Promise<boolean> {
    const isOfUse = this.#reads.isDue(performance.now()) || this.#arePullsDue(links.trust);
    if (!isOfUse && !this.#absences.isAny) return false;
    const unheard = await unheardBrokers(links);
    return this.#absences.wasAnyBack(unheard.kind === 'done' ? unheard.value : SOME_BROKER);
  }

  async #revokeAgain(links: AdminLinks): Promise<boolean> {
    const keys = await missedKeys(links);
    if (keys.length === 0) {
      this.#isPushFailing = false;
      return true;
    }
    this.#letIn.missed(keys, this.#noted(links.trust));
    const pushed = await links.push('space').catch((e: Error) => unknown(e.message));
    const told = { component: 'manager', keys: keys.length };
    if (pushed.kind === 'done') {
      this.#reads.hurry();
      this.#letIn.toldAgain(keys);
      this.#log.warn({ event: 'manager.revoked-again', ...told }, 'revoked again');
    } else if (!this.#isPushFailing)
      this.#log.error(
        { event: 'manager.not-revoked', ...told, reason: causeOf(pushed) },
        'revoked keys may get in',
      );
    this.#isPushFailing = pushed.kind !== 'done';
    return !this.#isPushFailing;
  }

  async #endReads(links: AdminLinks): Promise<void> {
    const reads = await endForbiddenReads(links);
    if (reads.kind !== 'unknown' || this.#isOwn) this.#reads.looked(performance.now(), reads);
    if (reads.kind === 'refused')
      this.#log.error({ event: 'manager.read-stays', component: 'manager' }, reads.detail);
    else if (reads.kind === 'done' && reads.value > 0)
      this.#log.warn(
        { event: 'manager.reads-ended', component: 'manager', reads: reads.value },
        'ended reads',
      );
    const old = await holdsOldBars(await links.get('claims-pusher'), links.trust);
    if (old.kind === 'done' && old.value) await links.push('space'); // or at the next look
  }

  async #takeLetIn(links: AdminLinks, wasAnyBack: boolean): Promise<void> {
    const { trust } = links;
    const noted = this.#noted(trust);
    const isAny = noted.length > 0 || this.#letIn.isAnyUnnoted;
    const keys = isAny ? this.#letIn.ripe(noted, revokedIn(trust)) : [];
    this.#pulls.add(this.#letIn.take(await links.brokersLettingIn(keys), wasAnyBack));
  }

  async #endPulls(links: AdminLinks): Promise<void> {
    const looked = await this.#pulls.look(links, this.#stop);
    const durables = looked.kind === 'done' ? looked.value.ended : 0;
    const component = 'manager';
    if (durables > 0)
      this.#log.warn({ event: 'manager.pulls-ended', component, durables }, 'ended pulls');
    const failed = failureOf(looked);
    if (failed !== undefined && !this.#arePullsFailing)
      this.#log.warn({ event: 'manager.pull-stays', component }, failed);
    this.#arePullsFailing = failed !== undefined;
  }
}
