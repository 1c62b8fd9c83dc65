import assert from 'node:assert/strict';
import { done, type LifecycleKey, type Outcome, parseLifecycle, refused } from '@plane3/protocol';
import {
  DEFAULT_SETTINGS,
  type Decision,
  type Event,
  type Frontier,
  initial,
  type MembershipRow,
  mayLeaveStore,
  membershipKey,
  type Report,
  type State,
  step,
  type WriteRefusal,
} from '@plane3/registry';

import { checkPlaces, checkSettled } from './world-checks.ts';
import {
  type AnyAnswer,
  type Copy,
  copyId,
  type Effect,
  Histories,
  INCARNATION,
  type Mode,
  SMALL,
} from './world-parts.ts';
import { resolve } from './world-ports.ts';

/**
 * A small reference model round the real machine: a store, a channel stream, a fan-out that
 * decides post by post, a member store, and whatever may happen to an answer. It asserts at
 * every moment what must always hold, and knows what is owed from stream sequences alone.
 */
export class World {
  readonly members: readonly LifecycleKey[];
  readonly channels = ['a', 'b.c'];
  state!: State;
  /** Channel of each post; sequence = index + 1. */
  readonly posts: string[] = [];
  readonly postedAtMs: number[] = [];
  /** The same clock for broker and processes. */
  nowMs = 0;
  sweepArmed = false;
  decided = 0;
  cursor = 0;
  readonly inbox = new Map<string, Copy>();
  readonly surfaced = new Set<string>();
  readonly rows = new Map<string, { row: MembershipRow; revision: number }>();
  readonly removed = new Set<string>();
  storeSeq = 0;
  effects: Effect[] = [];
  readonly late: Extract<Decision, { kind: 'write-row' | 'remove-row' }>[] = [];
  echoes: Extract<Event, { kind: 'row-changed' }>[] = [];
  readonly history = new Histories();
  readonly open = new Map<number, { kind: 'join' | 'leave' | 'retire'; key: string }>();
  readonly answers = new Map<number, AnyAnswer>();
  readonly reports: Report[] = [];
  readonly retired = new Set<LifecycleKey>();
  /** How often the hard cases really occurred. */
  readonly met = new Map<string, number>();
  #processes = 0;
  readonly settled = new Set<Effect>();
  #nextRequest = 1;

  constructor(members = 2) {
    this.members = Array.from({ length: members }, (_, i) => `local.m${i}.${`${i}`.repeat(26)}`);
    this.boot();
  }

  see(what: string): void {
    this.met.set(what, (this.met.get(what) ?? 0) + 1);
  }

  /** A new process: nothing is known but what the store holds. */
  boot(): void {
    this.state = initial(`w${++this.#processes}`, { ...DEFAULT_SETTINGS, ...SMALL });
    this.sweepArmed = false;
    this.effects = [];
    this.echoes = [];
    this.open.clear();
    this.decided = this.cursor;
    this.send({ kind: 'loaded', rows: [...this.rows.values()], incarnation: INCARNATION });
  }

  /** Whatever was under way may still happen, in part or later. */
  crash(luck: number): void {
    this.see('crash');
    for (const [i, e] of this.effects.entries()) {
      if (e.kind === 'catch-up' && !this.settled.has(e)) this.copyRange(e, (luck + i) % 3);
      if (e.kind !== 'write-row' && e.kind !== 'remove-row') continue;
      if ((luck >> i) % 3 === 0) this.commit(e);
      else if ((luck >> i) % 3 === 1) this.late.push(e);
    }
    this.boot();
  }

  send(event: Event): void {
    const { state, decisions } = step(this.state, event);
    this.state = state;
    checkPlaces(state);
    for (const d of decisions) {
      if (d.kind === 'answer') this.answered(d.request, d.answer);
      else if (d.kind === 'report') this.reports.push(d.report);
      else if (d.kind === 'read-decided') {
        const { key, token } = d;
        const decided = { incarnation: INCARNATION, seq: this.decided };
        this.send({ kind: 'decided-read', key, token, decided });
      } else if (d.kind === 'sweep-in') this.sweepArmed = true;
      else if (d.kind === 'read-for-sweep') this.effects.push({ ...d, frontier: this.frontier });
      else if (d.kind !== 'changed') this.effects.push(d);
    }
  }

  ask(
    kind: 'join' | 'leave' | 'retire',
    member: LifecycleKey,
    channel: string,
    o: { joinCursor?: number; generation?: number } = {},
  ): number {
    const lifecycle = parseLifecycle(member);
    assert.ok(lifecycle !== undefined);
    const request = this.#nextRequest++;
    if (
      kind === 'join' &&
      (o.joinCursor ?? Number.POSITIVE_INFINITY) <
        this.history.lastLeave(membershipKey(channel, member))
    )
      this.see(
        `claim behind a ${this.rows.has(membershipKey(channel, member)) ? 'kept' : 'forgotten'} leave`,
      );
    this.open.set(request, { kind, key: membershipKey(channel, member) });
    if (kind === 'retire') this.retired.add(member);
    const asked = { request, lifecycle };
    if (kind === 'retire') this.send({ kind: 'retire-asked', ...asked });
    else this.send({ kind: `${kind}-asked`, ...asked, channel, ...o });
    return request;
  }

  get frontier(): Frontier {
    return { incarnation: INCARNATION, seq: this.posts.length };
  }

  /** While the row is being forgotten somebody joins, leaves, or did both at another daemon. */
  intrude(pick: number): void {
    const keys = [...this.state.compaction.running];
    const key = keys[pick % Math.max(1, keys.length)];
    if (key === undefined) return;
    const [channel, member] = key.split('/') as [string, string];
    const row = this.rows.get(key)?.row;
    if (pick % 3 > 0 || row === undefined) {
      this.ask(pick % 3 === 1 ? 'leave' : 'join', member, channel);
      return;
    }
    const generation = Math.max(row.generation + 1, this.storeSeq);
    const seq = this.posts.length;
    this.put(key, { ...row, generation, joinCursor: seq, leaveCursor: seq, writer: 'rival' });
    this.see('rival came and went');
  }

  /** A member whose row is forgotten comes back and claims to have been there before it left. */
  comeBack(pick: number, back: number): void {
    const keys = [...this.removed].filter((key) => !this.rows.has(key));
    const key = keys[pick % Math.max(1, keys.length)];
    if (key === undefined) return;
    const [channel, member] = key.split('/') as [string, string];
    if (this.retired.has(member)) return;
    const joinCursor = Math.max(0, this.history.lastLeave(key) - 1 - back);
    this.ask('join', member, channel, { joinCursor });
  }

  post(channel: string): number {
    this.postedAtMs.push(this.nowMs);
    return this.posts.push(channel);
  }

  /** The time of the next sweep has come. */
  sweep(): void {
    if (!this.sweepArmed) return;
    this.sweepArmed = false;
    this.send({ kind: 'sweep-due' });
  }

  /** Fan-out decides its next post with the memberships as they are at this moment. */
  decide(): void {
    if (this.decided >= this.posts.length) return;
    const seq = this.decided + 1;
    const channel = this.posts[seq - 1] as string;
    for (const row of this.state.rows.owedIn(channel).values())
      if (row.joinCursor < seq)
        this.store({ member: row.member, channel, seq, generation: row.generation });
    this.decided = seq;
  }

  store(c: Copy): void {
    const id = copyId(c);
    assert.ok(!this.surfaced.has(id), `${id} was confirmed and is written again`);
    this.history.copied(membershipKey(c.channel, c.member), c);
    this.inbox.set(id, c);
  }

  /** A member confirms one of its entries, where that may leave the store. */
  confirm(pick: number): void {
    const may = [...this.inbox.values()].filter((c) => {
      const key = membershipKey(c.channel, c.member);
      const row = this.rows.get(key)?.row;
      if (row?.state !== 'active' || row.generation !== c.generation) return false;
      return c.seq <= this.cursor && mayLeaveStore(this.state, c.member, c.channel, c.generation);
    });
    const c = may[pick % Math.max(1, may.length)];
    if (c === undefined) return;
    this.see('confirm');
    this.inbox.delete(copyId(c));
    this.surfaced.add(copyId(c));
  }

  /** Another writer touches the row without changing what it says. */
  rival(member: LifecycleKey, channel: string): void {
    const held = this.rows.get(membershipKey(channel, member));
    if (held === undefined) return;
    this.see('rival');
    this.put(membershipKey(channel, member), { ...held.row, writer: 'rival' });
  }

  put(key: string, row: MembershipRow | undefined): number {
    const revision = ++this.storeSeq;
    if (row === undefined) {
      this.history.forgotten(key, this.rows.get(key)?.row);
      this.rows.delete(key);
      this.removed.add(key);
    } else {
      this.rows.set(key, { row, revision });
      this.history.remember(key, row);
    }
    this.echoes.push({ kind: 'row-changed', key, row, revision });
    return revision;
  }

  commit(
    e: Extract<Decision, { kind: 'write-row' | 'remove-row' }>,
  ): Outcome<number, WriteRefusal> {
    if ((this.rows.get(e.key)?.revision ?? 0) !== e.expected) {
      this.see('conflict');
      return refused('conflict');
    }
    const t = this.state.tasks.get(e.key);
    if (e.kind === 'remove-row' && t?.compacting === e.expected)
      this.see(t.goal === 'compact' ? 'compacted' : `compacted before a ${t.goal}`);
    return done(this.put(e.key, e.kind === 'write-row' ? e.row : undefined));
  }

  copyRange(e: Extract<Decision, { kind: 'catch-up' }>, most: number): void {
    const { row, from, to } = e;
    let copied = 0;
    for (let seq = from + 1; seq <= to && copied < most; seq++) {
      if (this.posts[seq - 1] !== row.channel) continue;
      const c = { member: row.member, channel: row.channel, seq, generation: row.generation };
      // What is in the store already is found there; nothing confirmed left it while joining.
      if (!this.inbox.has(copyId(c))) this.store(c);
      copied++;
      this.see('caught up');
    }
  }

  echo(): void {
    const e = this.echoes.shift();
    if (e !== undefined) this.send(e);
  }

  landLate(): void {
    const e = this.late.shift();
    if (e === undefined) return;
    // On the wire "must not exist" is refused by a marker: only a live adapter writes over one.
    if (e.expected === 0 && this.removed.has(e.key)) return;
    if (this.commit(e).kind === 'done') this.see('landed late');
  }

  /** The `pick`-th thing under way comes to its end in this way. */
  resolve(pick: number, mode: Mode): void {
    const asked = this.effects.filter((x) => x.kind !== 'bound');
    const e = asked[pick % Math.max(1, asked.length)];
    if (e === undefined) return;
    this.effects.splice(this.effects.indexOf(e), 1);
    resolve(this, e, mode);
  }

  /** The time of some request is over. */
  bound(pick: number): void {
    const bounds = this.effects.filter((x) => x.kind === 'bound');
    const e = bounds[pick % Math.max(1, bounds.length)];
    if (e === undefined) return;
    this.effects.splice(this.effects.indexOf(e), 1);
    this.send({ kind: 'bound-over', request: e.request });
  }

  answered(request: number, a: AnyAnswer): void {
    const asked = this.open.get(request);
    assert.ok(asked !== undefined, `request ${request} is answered twice or was never asked`);
    this.open.delete(request);
    this.answers.set(request, a);
    if (!a.ok) {
      this.see(`${asked.kind} ${a.code} ${a.outcome}`);
      return;
    }
    this.see(`${asked.kind} done`);
    if ('durable' in a.data) this.checkJoined(asked.key, a.data.generation, a.data.joinCursor);
    else if ('leaveCursor' in a.data) this.checkLeft(asked.key);
  }

  /** Durable is only said when it is: all that fan-out will not decide any more is there. */
  checkJoined(key: string, generation: number, joinCursor: number): void {
    assert.equal(this.history.of(key, generation)?.joinCursor, joinCursor);
    const [channel, member] = key.split('/') as [string, string];
    const { row } = this.rows.get(key) ?? {};
    if (row?.state !== 'active' || row.generation !== generation) return; // changed meanwhile
    for (const c of this.owed(member, channel, generation, joinCursor, this.decided))
      assert.ok(this.inbox.has(copyId(c)) || this.surfaced.has(copyId(c)), `${copyId(c)} is owed`);
  }

  checkLeft(key: string): void {
    for (const c of this.inbox.values())
      assert.notEqual(membershipKey(c.channel, c.member), key, 'an entry outlives the leave');
  }

  owed(member: string, channel: string, generation: number, from: number, to: number): Copy[] {
    const out: Copy[] = [];
    for (let seq = from + 1; seq <= to; seq++)
      if (this.posts[seq - 1] === channel) out.push({ member, channel, seq, generation });
    return out;
  }

  /** Much time passes: no closed row is left in the end, and nothing else goes. */
  forgetAll(): void {
    for (let round = 0; this.state.rows.closedCount > 0; round++) {
      assert.ok(round < 20 && this.sweepArmed, 'closed rows stay');
      this.nowMs += 1_000;
      this.sweep();
      this.settle();
    }
  }

  /** Everything that can still happen happens well. */
  settle(): void {
    for (let round = 0; round < 400; round++) {
      while (this.late.length > 0) this.landLate();
      while (this.echoes.length > 0) this.echo();
      if (this.effects.every((e) => e.kind === 'bound')) break;
      this.resolve(0, 'ok');
      this.decide();
    }
    while (this.decided < this.posts.length) this.decide();
    checkSettled(this);
  }
}
