import {
  causeOf,
  done,
  type Lifecycle,
  type LifecycleKey,
  lifecycleKey,
  type Outcome,
  refused,
  unknown,
} from '@plane3/protocol';
import { PortQuestions } from './ask-port.ts';
import { initial, step } from './machine.ts';
import type {
  Frontier,
  GenerationState,
  Interval,
  MembershipRow,
  MembershipState,
  SeqRange,
  StoredRow,
  StoreRefusal,
} from './membership.ts';
import {
  type Answer,
  type AnyAnswer,
  type Counters,
  DEFAULT_SETTINGS,
  type Decision,
  type Event,
  type Joined,
  type Left,
  type RequestId,
  type Retired,
  type Settings,
  type State,
} from './model.ts';
import type { JoinRequest, LeaveRequest, RegistryPorts } from './ports.ts';
import { crowdedOut } from './row.ts';
import { isOwedPosts } from './row-index.ts';
import { failure, mayLeaveStore, type Stuck, stuckOf } from './task.ts';

export interface ListedMembership {
  readonly channel: string;
  readonly generation: number;
  readonly joinCursor: number;
  /** `false`: recorded, its backlog is still being copied. */
  readonly activated: boolean;
  /** Posts of the interval that were gone when it began, in sequences of its incarnation. */
  readonly lost?: SeqRange;
}

/** A present membership with what its cursors count in. */
export interface Membership extends ListedMembership {
  /** Incarnation of the channel stream. */
  readonly incarnation: string;
}

/**
 * An answer about durable membership and nothing else: who listens live, with or without a
 * durable membership, is known to the broker alone.
 */
export interface DurableMembers {
  readonly answers: 'durable';
  /** `false`: these are the members as last proved; that somebody is missing says nothing. */
  readonly current: boolean;
  readonly members: readonly LifecycleKey[];
}

export interface RegistryStatus {
  readonly state: 'starting' | 'serving' | 'not-current' | 'recreated' | 'stopped';
  /** Rows in every state; {@link byState} splits them. */
  readonly rows: number;
  readonly byState: Readonly<Record<MembershipState, number>>;
  /** (channel, lifecycle) pairs that are being worked on, with or without somebody waiting. */
  readonly working: number;
  readonly requests: number;
  readonly counters: Readonly<Counters>;
}

type ChangeListener = (
  channel: string,
  member: LifecycleKey,
  row: MembershipRow | undefined,
) => void;

/**
 * Who is a durable member of which channel, in which interval. Answers about members come from
 * memory; requests are answered within `answerWithinMs`, and never `durable` before they are.
 */
export class Registry {
  readonly #ports: RegistryPorts;
  readonly #questions: PortQuestions;
  readonly #state: State;
  readonly #events: Event[] = [];
  readonly #waiting = new Map<RequestId, (answer: AnyAnswer) => void>();
  readonly #bounds = new Map<RequestId, () => void>();
  /** Cancels of the timers of back-offs and of the next sweep. */
  readonly #timers = new Set<() => void>();
  readonly #listeners = new Set<ChangeListener>();
  #nextRequest: RequestId = 1;
  #stepping = false;
  #stopped = false;

  /** `writer`: incarnation of this process. */
  constructor(ports: RegistryPorts, writer: string, settings: Partial<Settings> = {}) {
    this.#ports = ports;
    this.#questions = new PortQuestions(ports);
    this.#state = initial(writer, { ...DEFAULT_SETTINGS, ...settings });
  }

  /**
   * Loads every row and begins to finish what an earlier process left half done. To be called
   * under the lease and before fan-out decides its first post.
   */
  async start(): Promise<Outcome<void, StoreRefusal | 'end-lost' | 'stopped'>> {
    const frontier = await this.#ports.frontier.read();
    if (frontier.kind === 'unknown') return frontier;
    if (frontier.kind === 'refused') return refused('rejected', `frontier: ${frontier.detail}`);
    const early: Event[] = [];
    let hear = (event: Event): void => void early.push(event);
    const rows = await this.#ports.store.load({
      changed: (key, row, revision) => hear({ kind: 'row-changed', key, row, revision }),
      recreated: () => hear({ kind: 'store-recreated' }),
    });
    if (rows.kind !== 'done') return rows;
    if (this.#stopped) return refused('stopped');
    const { incarnation } = frontier.value;
    const kept = await this.#requirePlaces(rows.value, frontier.value);
    if (kept.kind !== 'done') return kept;
    if (this.#stopped) return refused('stopped');
    this.#send({ kind: 'loaded', rows: rows.value, incarnation });
    hear = (event) => this.#send(event);
    for (const event of early) hear(event);
    return done(undefined);
  }

  /** As a start does, for whoever has outlasted a restart of the broker. */
  async requirePlaces(): Promise<Outcome<void, 'end-lost'>> {
    const frontier = await this.#ports.frontier.read();
    if (frontier.kind !== 'done') return unknown('frontier: unanswered');
    return this.#requirePlaces(this.#state.rows.values(), frontier.value);
  }

  /** The posts that are given lost sequences would be owed to nobody who joined behind them. */
  async #requirePlaces(
    rows: Iterable<StoredRow>,
    { incarnation, seq: lastSeq }: Frontier,
  ): Promise<Outcome<void, 'end-lost'>> {
    const owed = [...rows].filter(({ row }) => isOwedPosts(row) && row.incarnation === incarnation);
    const joined = owed.reduce((most, { row }) => Math.max(most, row.joinCursor), 0);
    if (joined > lastSeq) {
      // A daemon whose time is over may have let somebody join since the question.
      const now = await this.#ports.frontier.read();
      if (now.kind !== 'done') return unknown('frontier: unanswered');
      if (joined > now.value.seq)
        return refused('end-lost', `it ends at ${now.value.seq}, and ${joined} was seen`);
    }
    const joining = owed.map(({ row }) => row).filter((row) => row.state === 'joining');
    let isLost: Outcome<boolean, string> = await this.#questions.isAnyCarriedTooFar(joining);
    if (isLost.kind === 'done' && !isLost.value)
      isLost = (await this.#ports.isAnyPlaceLost?.(incarnation, owed)) ?? isLost;
    if (isLost.kind !== 'done') return unknown(`join cursor: ${causeOf(isLost)}`);
    return isLost.value
      ? refused('end-lost', 'it has other posts than a join has seen')
      : done(undefined);
  }

  /** At once: nothing is begun, nothing answered any more; open requests get `unavailable`. */
  async stop(): Promise<void> {
    if (this.#stopped) return;
    this.#stopped = true;
    for (const cancel of [...this.#bounds.values(), ...this.#timers]) cancel();
    const why = failure('unavailable', 'unknown', 'the registry stops');
    for (const answer of [...this.#waiting.values()]) answer(why);
    this.#waiting.clear();
    await this.#ports.store.close();
  }

  join(r: JoinRequest): Promise<Answer<Joined>> {
    return this.#request((request) => ({ kind: 'join-asked', request, ...r }));
  }

  /** Needs no right to read. */
  leave(r: LeaveRequest): Promise<Answer<Left>> {
    return this.#request((request) => ({ kind: 'leave-asked', request, ...r }));
  }

  /** Closes and removes every membership of the lifecycle; its rights row says so already. */
  retire(lifecycle: Lifecycle): Promise<Answer<Retired>> {
    return this.#request((request) => ({ kind: 'retire-asked', request, lifecycle }));
  }

  /** Present memberships; who is leaving or has left is not listed. */
  list(lifecycle: Lifecycle): ListedMembership[] {
    return this.membershipsOf(lifecycle).map(({ incarnation: _, ...listed }) => listed);
  }

  /** The same with the incarnation that the cursors count in. */
  membershipsOf(lifecycle: Lifecycle): Membership[] {
    const out: Membership[] = [];
    for (const { row } of this.#state.rows.ofMember(lifecycleKey(lifecycle))) {
      if (!isOwedPosts(row)) continue;
      const { channel, generation, incarnation, joinCursor, lost } = row;
      const activated = row.state === 'active';
      const m = { channel, generation, incarnation, joinCursor, activated };
      out.push(lost === undefined ? m : { ...m, lost });
    }
    return out.sort((a, b) => (a.channel < b.channel ? -1 : 1));
  }

  /** Whether a join of the member is not activated yet. */
  isJoining(member: LifecycleKey): boolean {
    return this.#state.rows.isJoining(member);
  }

  /** Of present memberships what began in earlier channel streams: nobody left, and it stays owed. */
  earlierOf(lifecycle: Lifecycle): (Interval & { readonly channel: string })[] {
    return [...this.#state.rows.ofMember(lifecycleKey(lifecycle))]
      .filter(({ row }) => isOwedPosts(row))
      .flatMap(({ row: { channel, past } }) => past.map((i) => ({ ...i, channel })));
  }

  /** Who is a durable member of the channel now, in the order of joining. */
  durableMembers(channel: string): DurableMembers {
    const members = [...this.#state.rows.owedIn(channel).keys()];
    return { answers: 'durable', current: this.isCurrent(), members };
  }

  /** Rows that are owed the post at `seq`. To be read through at once, within one decision. */
  *membersOf(channel: string, seq: number): Generator<MembershipRow, void> {
    for (const row of this.#state.rows.owedIn(channel).values())
      if (row.joinCursor < seq && row.incarnation === this.#state.incarnation) yield row;
  }

  /** Every row of the channel, in whatever state. */
  rowsOf(channel: string): Iterable<MembershipRow> {
    return this.#state.rows.ofChannel(channel);
  }

  membershipOf(member: LifecycleKey, channel: string): MembershipRow | undefined {
    return this.#state.rows.of(member, channel)?.row;
  }

  /** Of any channel, in whatever state. */
  hasRowOf(member: LifecycleKey): boolean {
    return this.#state.rows.ofMember(member).next().done !== true;
  }

  /** Whether a confirmed entry of that generation may leave the store: see {@link mayLeaveStore}. */
  mayLeaveStore(member: LifecycleKey, channel: string, generation: number): boolean {
    return mayLeaveStore(this.#state, member, channel, generation);
  }

  /**
   * What becomes of an entry of that generation. Anything but `active` keeps it in the store.
   * `incarnation`: that of its post. Without it the repair of a lost end ends a generation whose row is lost.
   */
  generationState(
    member: LifecycleKey,
    channel: string,
    generation: number,
    incarnation?: string,
  ): GenerationState {
    if (!this.isCurrent()) return { state: 'cannot-tell' };
    const row = this.membershipOf(member, channel);
    if (row === undefined) return { state: 'absent' };
    if (incarnation !== row.incarnation && isOwedPosts(row)) {
      const then = row.past.findLast(
        (i) => i.incarnation === incarnation && i.generation <= generation,
      );
      if (then !== undefined) return { state: 'active', interval: then };
    }
    if (generation === row.generation) return { state: row.state, interval: row };
    // Rows beyond it are lost, as in a power cut. One that is left may release such an entry; none
    // disposes of it.
    if (generation > row.generation)
      return isOwedPosts(row) ? { state: row.state, interval: row } : { state: 'absent' };
    const interval =
      row.past.find((i) => i.generation === generation) ?? crowdedOut(row, generation, incarnation);
    // A recreated channel stream ended it, no leave did: what is stored of it is still owed.
    const open = interval !== undefined && isOwedPosts(row);
    return open ? { state: 'active', interval } : { state: 'closed', interval };
  }

  /** Whether the rows in memory are proved to be all there are. */
  isCurrent(): boolean {
    return !this.#stopped && this.#state.phase === 'loaded' && this.#ports.store.isCurrent();
  }

  /** Called after each change of a row in memory, whoever made it. */
  onChange(listener: ChangeListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  status(): RegistryStatus {
    const s = this.#state;
    return {
      state: this.#statusState(),
      rows: s.rows.size,
      byState: s.rows.counts(),
      working: s.tasks.size,
      requests: s.open.size,
      counters: { ...s.counters },
    };
  }

  /** Looks at all that is being worked on, which {@link status} does not. */
  stuck(): Stuck | undefined {
    return stuckOf(this.#state);
  }

  #statusState(): RegistryStatus['state'] {
    if (this.#stopped) return 'stopped';
    if (this.#state.phase === 'recreated') return 'recreated';
    if (this.#state.phase === 'empty') return 'starting';
    return this.#ports.store.isCurrent() ? 'serving' : 'not-current';
  }

  #request<T>(eventOf: (request: RequestId) => Event): Promise<Answer<T>> {
    if (this.#stopped)
      return Promise.resolve(failure('unavailable', 'not-executed', 'the registry is stopped'));
    return new Promise((ok) => {
      const request = this.#nextRequest++;
      this.#waiting.set(request, (a) => ok(a as Answer<T>));
      this.#send(eventOf(request));
    });
  }

  /** One event after the other, also when a port answers within the call. */
  #send(event: Event): void {
    this.#events.push(event);
    if (this.#stepping) return;
    this.#stepping = true;
    try {
      for (let e = this.#events.shift(); e !== undefined; e = this.#events.shift()) {
        if (this.#stopped) continue;
        for (const d of step(this.#state, e).decisions) if (!this.#stopped) this.#perform(d);
      }
    } finally {
      this.#stepping = false;
    }
  }

  #perform(d: Decision): void {
    switch (d.kind) {
      case 'answer':
        this.#answer(d.request, d.answer);
        return;
      case 'bound':
        this.#bounds.set(
          d.request,
          this.#ports.timers.after(d.ms, () =>
            this.#send({ kind: 'bound-over', request: d.request }),
          ),
        );
        return;
      case 'report':
        this.#tell(() => this.#ports.report?.(d.report));
        return;
      case 'changed':
        for (const l of [...this.#listeners]) this.#tell(() => l(d.channel, d.member, d.row));
        return;
      case 'wait':
        this.#sendAfter(d.ms, { kind: 'wait-over', key: d.key, token: d.token });
        return;
      case 'sweep-in':
        this.#sendAfter(d.ms, { kind: 'sweep-due' });
        return;
      case 'read-decided':
        this.#send({
          kind: 'decided-read',
          key: d.key,
          token: d.token,
          decided: this.#ports.position.decided(),
        });
        return;
      default:
        void this.#questions.ask(d).then((event) => this.#send(event));
    }
  }

  #sendAfter(ms: number, event: Event): void {
    const cancel = this.#ports.timers.after(ms, () => {
      this.#timers.delete(cancel);
      this.#send(event);
    });
    this.#timers.add(cancel);
  }

  /** A listener that throws must not keep the other decisions from being carried out. */
  #tell(listener: () => void): void {
    try {
      listener();
    } catch (e) {
      queueMicrotask(() => {
        throw e;
      });
    }
  }

  #answer(request: RequestId, a: AnyAnswer): void {
    this.#bounds.get(request)?.();
    this.#bounds.delete(request);
    const answer = this.#waiting.get(request);
    this.#waiting.delete(request);
    answer?.(a);
  }
}
