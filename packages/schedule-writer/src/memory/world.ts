import {
  type CheckpointStatus,
  done,
  type Outcome,
  refused,
  type TimerSubject,
  timerSubject,
  unknown,
} from '@plane3/protocol';
import type {
  Armed,
  ArmedSeen,
  ArmOrder,
  CheckpointSeen,
  FiredSeen,
  RequestFacts,
} from '../model.ts';
import { armingId, isFor } from '../model.ts';
import type {
  ArmRefusal,
  Checkpoints,
  Delivery,
  OpenRefusal,
  RefusedRequest,
  RequestSource,
  Schedules,
  Session,
  Sessions,
  SourceRefusal,
  WalkRefusal,
} from '../ports.ts';
import { MemoryInventory, type MemoryNote, type MemoryStatus } from './inventory.ts';
import type { MemoryTimers } from './timers.ts';

const DUPLICATE_WINDOW_MS = 120_000;

/** What the next calls of a kind answer instead of working. */
export interface MemoryFault {
  readonly on:
    | 'open'
    | 'pull'
    | 'status'
    | 'armed'
    | 'arm'
    | 'lastFire'
    | 'passed'
    | 'walk'
    | 'note';
  readonly times: number;
  readonly with:
    | { readonly kind: 'unknown' }
    | { readonly kind: 'refused'; readonly reason: string }
    | { readonly kind: 'throw' }
    /** Never answers. */
    | { readonly kind: 'hang' }
    /** The call has its effect, and its answer is lost. */
    | { readonly kind: 'answer-lost' };
}

interface Queued {
  readonly facts: RequestFacts;
  readonly seq: number;
  readonly storedMs: number;
  deliveries: number;
  state: 'ready' | 'out' | 'later' | 'done' | 'terminated';
  reason?: string;
  cancel: () => void;
}

interface Subject {
  readonly timer: TimerSubject;
  seq: number;
  readonly storedMs: number;
  armed: Armed | 'planted';
  cancel: () => void;
}

/** Broker, vault and agents in memory: the request stream, the timer stream and the status rows. */
export class MemoryWorld implements Sessions {
  readonly prefix: string;
  readonly timers: MemoryTimers;
  readonly fires: {
    readonly subject: string;
    readonly generation: number;
    readonly deadlineMs: number;
    readonly seq: number;
    readonly atMs: number;
  }[] = [];
  readonly #ackWaitMs: number;
  readonly #queue: Queued[] = [];
  readonly #statuses = new Map<string, MemoryStatus>();
  /** How long each of the next orders is under way. */
  readonly armingTakesMs: number[] = [];
  readonly #armed = new Map<string, Subject>();
  readonly #ids = new Set<string>();
  readonly #faults: { fault: MemoryFault; left: number }[] = [];
  readonly #notes = new Map<string, MemoryNote>();
  #onPlanted: (timer: TimerSubject) => void = () => {};
  #seq = 0;
  #ready: () => void = () => {};
  opens = 0;
  /** Where the durables of all instances stand among the fires. */
  passedThroughSeq = 0;

  constructor(
    timers: MemoryTimers,
    o: { readonly prefix?: string; readonly ackWaitMs?: number } = {},
  ) {
    this.timers = timers;
    this.prefix = o.prefix ?? 'cotal.main';
    this.#ackWaitMs = o.ackWaitMs ?? 1_000;
  }

  /** An agent publishes; whether it makes sense is the writer's question. */
  request(facts: RequestFacts): void {
    const stored = { seq: ++this.#seq, storedMs: this.timers.wallMs() };
    this.#queue.push({ facts, ...stored, deliveries: 0, state: 'ready', cancel: () => {} });
    this.#ready();
  }

  setStatus(endpoint: string, timerId: string, s: CheckpointStatus | 'unreadable'): void {
    const stored = { seq: ++this.#seq, storedMs: this.timers.wallMs() };
    const key = `${endpoint}.${timerId}`;
    this.#statuses.delete(key);
    this.#statuses.set(key, { endpoint, timerId, value: s, ...stored });
  }

  /** A message without schedule headers lands on an armed subject. */
  plant(timer: TimerSubject): void {
    const subject = this.#armedSubject(timer);
    this.#armed.get(subject)?.cancel();
    const stored = { seq: ++this.#seq, storedMs: this.timers.wallMs() };
    this.#armed.set(subject, { timer, ...stored, armed: 'planted', cancel: () => {} });
    if (!this.deaf) this.#onPlanted(timer);
  }

  /** The broker's store comes back without what was armed, and perhaps without requests. */
  lose(what: 'armed' | 'armed and requests'): void {
    for (const s of this.#armed.values()) s.cancel();
    this.#armed.clear();
    if (what === 'armed and requests') this.#queue.length = 0;
  }

  /** A power cut before anything was on disk: the streams are the same ones, and give all sequences again. */
  loseAll(): void {
    this.lose('armed and requests');
    this.#statuses.clear();
    this.#notes.clear();
    this.#ids.clear();
    this.fires.length = 0;
    this.#seq = 0;
  }

  /** The broker does not fire what is armed now: its store was full, say. */
  stick(): void {
    for (const s of this.#armed.values()) s.cancel();
  }

  /** The broker fires something that it should not, or not any more. */
  fire(timer: TimerSubject, generation: number, deadlineMs: number): void {
    const subject = timerSubject(this.prefix, { ...timer, verb: 'fire' });
    const stored = { seq: ++this.#seq, atMs: this.timers.wallMs() };
    this.fires.push({ subject, generation, deadlineMs, ...stored });
  }

  /** What the vault keeps of refused requests. */
  refused: readonly RefusedRequest[] = [];

  /** Nobody hears what is planted. */
  deaf = false;

  /** Sessions that are open at this moment. */
  openNow = 0;

  clearFaults(): void {
    this.#faults.length = 0;
  }

  inject(fault: MemoryFault): void {
    this.#faults.push({ fault, left: fault.times });
  }

  /** How requests ended: `terminated: <reason>`, `done`, or that they are still under way. */
  outcomes(): readonly string[] {
    return this.#queue.map((q) =>
      q.state === 'terminated' ? `terminated: ${q.reason}` : q.state === 'done' ? 'done' : 'open',
    );
  }

  async open(): Promise<Outcome<Session, OpenRefusal>> {
    this.opens++;
    const failed = this.#fault<OpenRefusal>('open');
    if (typeof failed === 'object') return failed;
    const life = { closed: false };
    this.openNow++;
    let endPull: () => void = () => {};
    return done({
      requests: this.#source(life, (f) => {
        endPull = f;
      }),
      checkpoints: this.#checkpoints(),
      schedules: this.#schedules(),
      inventory: new MemoryInventory({
        fault: (on) => this.#fault<WalkRefusal>(on),
        seq: () => this.#seq,
        nextSeq: () => ++this.#seq,
        statuses: () => [...this.#statuses.values()],
        armed: () => [...this.#armed.values()],
        fires: () => this.fires,
        requests: () => this.#queue,
        notes: this.#notes,
        prefix: this.prefix,
        timers: this.timers,
      }),
      refusals: {
        load: async () => done(this.refused),
        save: async (all) => {
          this.refused = all;
          return done(undefined);
        },
      },
      onPlanted: (listener) => {
        this.#onPlanted = (t) => {
          if (!life.closed) listener(t);
        };
      },
      close: async () => {
        if (!life.closed) this.openNow--;
        life.closed = true;
        endPull();
      },
    });
  }

  #fault<R extends string>(on: MemoryFault['on']) {
    const hit = this.#faults.find((f) => f.fault.on === on && f.left > 0);
    if (hit === undefined) return undefined;
    hit.left--;
    const w = hit.fault.with;
    if (w.kind === 'throw') throw new Error(`planted in ${on}`);
    if (w.kind === 'answer-lost' || w.kind === 'hang') return w.kind;
    return w.kind === 'unknown' ? unknown('planted') : refused(w.reason as R, 'planted');
  }

  #source(life: { closed: boolean }, onEnd: (f: () => void) => void): RequestSource {
    const pull = (
      countMax: number,
      waitMs: number,
      onRequest: (d: Delivery) => void,
    ): Promise<Outcome<number, SourceRefusal>> => {
      const failed = this.#fault<SourceRefusal>('pull');
      if (typeof failed === 'object') return Promise.resolve(failed);
      return new Promise((ok) => {
        let count = 0;
        const cancel = this.timers.after(waitMs, () => end(done(count)));
        const end = (o: Outcome<number, SourceRefusal>): void => {
          cancel();
          this.#ready = () => {};
          ok(o);
        };
        onEnd(() => end(unknown('closed')));
        this.#ready = () => {
          for (const q of this.#queue) {
            if (count >= countMax) break;
            if (q.state !== 'ready') continue;
            count++;
            onRequest(this.#deliver(q, life));
          }
          if (count >= countMax) end(done(count));
        };
        this.#ready();
      });
    };
    return { pull, strays: () => 0 };
  }

  #deliver(q: Queued, life: { closed: boolean }): Delivery {
    q.deliveries++;
    q.state = 'out';
    const again = (delayMs: number, state: 'out' | 'later'): void => {
      q.state = state;
      q.cancel();
      q.cancel = this.timers.after(delayMs, () => {
        q.state = 'ready';
        this.#ready();
      });
    };
    again(this.#ackWaitMs, 'out');
    const answer = (f: () => void): void => {
      if (life.closed || q.state !== 'out') return;
      q.cancel();
      f();
    };
    return {
      facts: q.facts,
      deliveries: q.deliveries,
      waiting: this.#queue.filter((x) => x.state === 'ready').length,
      done: () =>
        answer(() => {
          q.state = 'done';
        }),
      retry: (delayMs) => answer(() => again(delayMs, 'later')),
      terminate: (reason) =>
        answer(() => {
          q.state = 'terminated';
          q.reason = reason;
        }),
    };
  }

  #checkpoints(): Checkpoints {
    return {
      status: async (endpoint, timerId): Promise<CheckpointSeen> => {
        if (this.#fault('status') !== undefined) return { kind: 'unknown', cause: 'planted' };
        const s = this.#statuses.get(`${endpoint}.${timerId}`)?.value;
        if (s === undefined) return { kind: 'absent' };
        return s === 'unreadable' ? { kind: 'unreadable' } : { kind: 'status', status: s };
      },
    };
  }

  #schedules(): Schedules {
    return {
      armed: async (timer): Promise<ArmedSeen> => {
        if (this.#fault('armed') !== undefined) return { kind: 'unknown', cause: 'planted' };
        const s = this.#armed.get(this.#armedSubject(timer));
        if (s === undefined) return { kind: 'nothing' };
        if (s.armed === 'planted') return { kind: 'planted', seq: s.seq };
        return { kind: 'schedule', seq: s.seq, armed: s.armed };
      },
      lastFire: async (timer, awaited): Promise<FiredSeen> => {
        if (this.#fault('lastFire') !== undefined) return { kind: 'unknown', cause: 'planted' };
        const subject = timerSubject(this.prefix, { ...timer, verb: 'fire' });
        const all = this.fires.filter((f) => f.subject === subject);
        const current = awaited && all.findLast((f) => f.generation >= awaited.generation);
        const last = awaited && current && isFor(current, awaited) ? current : all.at(-1);
        if (last === undefined) return { kind: 'none' };
        const { seq, generation, deadlineMs } = last;
        return { kind: 'fired', seq, generation, deadlineMs };
      },
      passedThrough: async () => {
        const failed = this.#fault('passed');
        return typeof failed === 'object' ? failed : done(this.passedThroughSeq);
      },
      arm: async (order) => {
        const underWayMs = this.armingTakesMs.shift() ?? 0;
        if (underWayMs > 0) await new Promise<void>((ok) => this.timers.after(underWayMs, ok));
        const failed = this.#fault<ArmRefusal>('arm');
        if (failed === 'hang') return new Promise(() => {});
        if (typeof failed === 'object') return failed;
        const o = this.#arm(order);
        return failed === 'answer-lost' ? unknown('planted') : o;
      },
      disarm: async (timer, seq) => {
        const subject = this.#armedSubject(timer);
        const s = this.#armed.get(subject);
        if (s === undefined || s.seq > seq) return done(0);
        s.cancel();
        this.#armed.delete(subject);
        return done(1);
      },
    };
  }

  #arm(order: ArmOrder): Outcome<number, ArmRefusal> {
    const subject = this.#armedSubject(order.timer);
    const last = this.#armed.get(subject);
    const id = armingId(order);
    if (!order.isRepair && this.#ids.has(id)) return refused('armed-before', id);
    if ((last?.seq ?? 0) !== order.expectedSeq)
      return refused('wrong-sequence', `${last?.seq ?? 0}`);
    if (!order.isRepair) {
      this.#ids.add(id);
      this.timers.after(DUPLICATE_WINDOW_MS, () => this.#ids.delete(id));
    }
    last?.cancel();
    const seq = ++this.#seq;
    const { generation, deadline } = order.body;
    const cancel = this.timers.after(Math.max(0, order.atMs - this.timers.wallMs()), () => {
      this.#armed.delete(subject);
      this.fire(order.timer, generation, deadline);
    });
    this.#armed.set(subject, {
      timer: order.timer,
      seq,
      storedMs: this.timers.wallMs(),
      armed: { generation, deadlineMs: deadline },
      cancel,
    });
    return done(seq);
  }

  #armedSubject(timer: TimerSubject): string {
    return timerSubject(this.prefix, { ...timer, verb: 'armed' });
  }
}
