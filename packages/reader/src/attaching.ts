import {
  done,
  type LifecycleKey,
  OneAtATime,
  type Outcome,
  refused,
  unknown,
} from '@plane3/protocol';
import type { Desk, Term } from './desk.ts';
import type { HandOverMode, ModalHandOver } from './direct/modal.ts';
import type { AttachmentNews, DirectPorts } from './ports.ts';
import type { Recaller } from './recalling.ts';
import { limitsFor } from './settings.ts';

/** A member that closes has sent its detach so long after its good-bye. */
const DETACH_FOLLOWS_MS = 1_000;

export interface AttachRequest {
  readonly mode: HandOverMode;
  /** How long it holds unless it is renewed. */
  readonly forMs: number;
  /** What the member takes unconfirmed; the settings bound both. */
  readonly window?: number;
  readonly bytes?: number;
}

export interface Attached {
  readonly mode: HandOverMode;
  readonly window: number;
  readonly bytes: number;
}

/** `unimplemented`: no direct hand-over here. `unknown-member`: no valid rights row. */
export type AttachRefusal = 'unimplemented' | 'unknown-member';

interface AttacherParts {
  readonly modes: ModalHandOver;
  readonly recaller: Recaller;
  readonly direct: Pick<DirectPorts, 'callAnew'> | undefined;
  deskOf(member: LifecycleKey): Desk;
  /** Takes everything back and forgets the member, unless it came back meanwhile. */
  forget(desk: Desk): Promise<Outcome<number, never>>;
  ensureDurable(member: LifecycleKey): void;
  /** Asks whether a pull of it waits. */
  unheard(member: LifecycleKey): Promise<void>;
}

/**
 * How a member is handed over to. The latest attach decides the mode; a change takes everything
 * back first, so that no copy of one mode is in a member's reach while copies go out by the other.
 * Copies that nobody knows of are no matter of the mode: whoever ends a right has them looked for in
 * the stream in either.
 * Presence and pulls only prolong what an attach began. Presence that names no way may be that of another
 * program, which knows nothing of direct copies: so what it has renewed gives way to a pull (ADR 60).
 */
export class Attacher {
  readonly #term: Term;
  readonly #parts: AttacherParts;
  /** Changes of one member, one after the other. */
  readonly #turns = new OneAtATime<LifecycleKey>();
  /** Of whom it is being asked whether a pull waits. */
  readonly #asking = new Set<LifecycleKey>();

  constructor(term: Term, parts: AttacherParts) {
    this.#term = term;
    this.#parts = parts;
  }

  attach(member: LifecycleKey, r: AttachRequest): Promise<Outcome<Attached, AttachRefusal>> {
    if (r.mode === 'direct' && !this.#parts.modes.hasDirect)
      return Promise.resolve(refused('unimplemented', 'no direct hand-over here'));
    return this.#turns.run(member, () => this.#attach(member, r));
  }

  /** The member itself says good-bye: everything is taken back at once. Answers how much. */
  detach(member: LifecycleKey): Promise<Outcome<number, never>> {
    return this.#turns.run(member, () => this.#detach(member));
  }

  /** Asks in the member's turn: the attach of its next connection is not undone by an older answer. */
  disconnected(member: LifecycleKey, wasLast: () => Promise<boolean>): Promise<void> {
    return this.#turns.run(member, async () => {
      if (this.#parts.modes.modeOf(member) !== 'direct') return;
      const isGone = await wasLast();
      if (this.#term.ended || this.#parts.modes.modeOf(member) !== 'direct') return;
      this.#term.counters.disconnects[isGone ? 'detached' : 'kept']++;
      if (isGone) await this.#detach(member);
    });
  }

  async #detach(member: LifecycleKey): Promise<Outcome<number, never>> {
    const desk = this.#term.desks.get(member);
    if (desk === undefined) return this.#parts.recaller.takeBack(member, () => true, 'detached');
    this.#goodBye(desk);
    desk.state.detaching = true;
    const wasDirect = this.#parts.modes.modeOf(member) === 'direct';
    const back = await this.#parts.forget(desk);
    if (wasDirect) void this.#parts.unheard(member); // another program of it may wait at the durable
    return back;
  }

  hear(n: AttachmentNews): void {
    const { modes, direct } = this.#parts;
    const desk = this.#term.desks.get(n.member);
    if (n.kind === 'absent') {
      if (desk === undefined) return;
      if (n.takes === 'direct' && desk.state.attachment === 'attached') this.#callSoon(desk);
      this.#goodBye(desk);
      void this.#parts.unheard(n.member); // another program of it may be there
      return;
    }
    if (!this.#isKnown(n.member)) return;
    if (modes.modeOf(n.member) === 'direct') this.#hearDirect(this.#parts.deskOf(n.member), n);
    else if (n.takes === 'direct' && modes.hasDirect) direct?.callAnew(n.member);
    else this.#prolong(this.#parts.deskOf(n.member), n.forMs);
  }

  #hearDirect(
    desk: Desk,
    { member, takes, forMs }: Extract<AttachmentNews, { kind: 'present' }>,
  ): void {
    const nowMs = this.#term.nowMs();
    const isClaimed = nowMs < desk.directUntilMs;
    if (takes === 'direct') {
      desk.isRenewedUnsaid = false;
      desk.directUntilMs = Math.max(desk.directUntilMs, nowMs + forMs);
      this.#prolong(desk, forMs);
    } else if (takes === 'unsaid' && desk.isRenewedUnsaid) {
      this.#prolong(desk, forMs);
      if (isClaimed || this.#asking.has(member)) return;
      this.#asking.add(member);
      void this.#parts.unheard(member).then(() => this.#asking.delete(member));
    } else if (!isClaimed) void this.attach(member, { mode: 'dlv', forMs });
  }

  /** Presence comes another way than an attach: a good-bye that no detach follows may be of a process before that (ADR 152). */
  #callSoon({ member, state }: Desk): void {
    const { modes, direct } = this.#parts;
    this.#term.ports.timers.after(DETACH_FOLLOWS_MS, () => {
      if (this.#term.ended || state.attachment === 'attached' || state.detaching) return;
      if (modes.modeOf(member) === 'direct') direct?.callAnew(member);
    });
  }

  #goodBye(desk: Desk): void {
    desk.directUntilMs = 0;
    desk.isRenewedUnsaid = false;
    this.#term.tell(desk, { kind: 'detach', nowMs: this.#term.nowMs() });
  }

  #prolong(desk: Desk, forMs: number): void {
    const { member, state } = desk;
    const isNew = state.attachment !== 'attached';
    const nowMs = this.#term.nowMs();
    this.#term.tell(desk, { kind: 'attach', nowMs, untilMs: nowMs + forMs });
    if (isNew && this.#parts.modes.modeOf(member) === 'dlv') this.#parts.ensureDurable(member);
  }

  async #attach(member: LifecycleKey, r: AttachRequest): Promise<Outcome<Attached, AttachRefusal>> {
    const term = this.#term;
    if (term.ended) return unknown('the term has ended');
    if (!this.#isKnown(member)) return refused('unknown-member', 'no valid rights row');
    const desk = this.#parts.deskOf(member);
    const changed = await this.#changeMode(desk, r.mode);
    if (changed.kind !== 'done') return changed;
    // Its grace has ended meanwhile. That of the new desk has yet to begin.
    if (term.desks.get(member) !== desk) return this.#attach(member, r);
    const limits = limitsFor(term.settings, r.mode, r, term.desks.size);
    const nowMs = term.nowMs();
    const untilMs = nowMs + r.forMs;
    const isNew = changed.value || desk.state.attachment !== 'attached';
    desk.isRenewedUnsaid ||= isNew;
    desk.directUntilMs = r.mode === 'direct' ? untilMs : 0;
    term.tell(desk, { kind: 'attach', nowMs, untilMs, limits });
    if (r.mode === 'dlv' && isNew) this.#parts.ensureDurable(member);
    return done({ mode: r.mode, window: limits.windowEntries, bytes: limits.windowBytes });
  }

  /** Whether the mode is another one now. Nothing is issued from the hold until it is. */
  async #changeMode(desk: Desk, mode: HandOverMode): Promise<Outcome<boolean, never>> {
    const { modes, recaller } = this.#parts;
    const term = this.#term;
    if (modes.modeOf(desk.member) === mode) return done(false);
    term.tell(desk, { kind: 'hold' });
    const back = await recaller.recall(desk, () => true, 'mode-changed');
    if (back.kind === 'done' && !term.ended) modes.setMode(desk.member, mode);
    term.tell(desk, { kind: 'resume' });
    if (term.ended) return unknown('the term has ended');
    return back.kind === 'done' ? done(true) : back;
  }

  #isKnown(member: LifecycleKey): boolean {
    const row = this.#term.ports.rights.rowOf(member);
    if (row !== undefined && row.retiredAt === undefined) return true;
    this.#term.counters.attachmentsIgnored++;
    return false;
  }
}
