import {
  type CheckpointStatus,
  done,
  type Outcome,
  parseTimer,
  type TimerSubject,
} from '@plane3/protocol';
import type {
  Armed,
  ArmedRow,
  AskedRow,
  CheckpointRow,
  FireRow,
  NoteRow,
  Position,
  RequestFacts,
} from '../model.ts';
import type { HandedOver, Inventory, Walked, WalkRefusal } from '../ports.ts';
import type { MemoryTimers } from './timers.ts';

interface Stored {
  readonly seq: number;
  readonly storedMs: number;
}

export interface MemoryStatus extends Stored {
  readonly endpoint: string;
  readonly timerId: string;
  readonly value: CheckpointStatus | 'unreadable';
}

export interface MemoryNote extends Stored, Armed {
  readonly timer: TimerSubject;
}

interface World {
  readonly prefix: string;
  readonly timers: MemoryTimers;
  readonly notes: Map<string, MemoryNote>;
  fault(on: 'walk' | 'note'): Outcome<never, WalkRefusal> | string | undefined;
  seq(): number;
  nextSeq(): number;
  statuses(): readonly MemoryStatus[];
  armed(): readonly (Stored & {
    readonly timer: TimerSubject;
    readonly armed: Armed | 'planted';
  })[];
  fires(): readonly {
    readonly subject: string;
    readonly generation: number;
    readonly deadlineMs: number;
    readonly seq: number;
    readonly atMs: number;
  }[];
  requests(): readonly (Stored & {
    readonly facts: RequestFacts;
    readonly deliveries: number;
    readonly state: string;
  })[];
}

/** One stream for everything: positions are of one kind. */
const CREATED = 'memory';
/** Beyond its deadline. */
const NOTE_SPARE_MS = 86_400_000;

export class MemoryInventory implements Inventory {
  readonly #w: World;

  constructor(world: World) {
    this.#w = world;
  }

  async checkpoints(
    after: Position | undefined,
    onRow: (r: CheckpointRow) => void,
  ): Promise<Walked> {
    return this.#walk(this.#w.statuses(), after, ({ value, ...r }) =>
      onRow({ ...r, status: value === 'unreadable' ? undefined : value }),
    );
  }

  async armed(onRow: (r: ArmedRow) => void): Promise<Walked> {
    return this.#walk(this.#w.armed(), undefined, ({ timer, armed, seq, storedMs }) =>
      onRow({ timer, seq, storedMs, armed: armed === 'planted' ? undefined : armed }),
    );
  }

  async fires(
    after: Position | undefined,
    sinceMs: number,
    onRow: (r: FireRow) => void,
  ): Promise<Walked> {
    const since = this.#w.fires().filter((f) => after !== undefined || f.atMs >= sinceMs);
    return this.#walk(since, after, ({ subject, atMs, ...r }) => {
      const timer = parseTimer(this.#w.prefix, subject);
      if (timer !== undefined) onRow({ ...r, timer, storedMs: atMs });
    });
  }

  async handedOver(): Promise<Outcome<HandedOver, WalkRefusal>> {
    const failed = this.#w.fault('walk');
    if (typeof failed === 'object') return failed;
    const handed = this.#w.requests().filter((r) => r.deliveries > 0);
    const lastSeq = handed.at(-1)?.seq ?? 0;
    const open = handed.find((r) => r.state !== 'done' && r.state !== 'terminated');
    const seq = open === undefined ? lastSeq : open.seq - 1;
    const waiting = this.#w.requests().length - handed.length;
    return done({ created: CREATED, seq, lastSeq, waiting });
  }

  async asked(
    after: Position | undefined,
    upToSeq: number,
    onRow: (r: AskedRow) => void,
  ): Promise<Walked> {
    const upTo = this.#w.requests().filter((r) => r.seq <= upToSeq);
    return this.#walk(upTo, after, ({ facts, seq, storedMs }) => onRow({ facts, seq, storedMs }));
  }

  async notes(onRow: (r: NoteRow) => void): Promise<Walked> {
    const nowMs = this.#w.timers.wallMs();
    const left = [...this.#w.notes.values()].filter((n) => nowMs < n.deadlineMs + NOTE_SPARE_MS);
    return this.#walk(left, undefined, onRow);
  }

  async note(timer: TimerSubject, armed: Armed): Promise<Outcome<void, string>> {
    const failed = this.#w.fault('note');
    if (typeof failed === 'object') return failed;
    const stored = { seq: this.#w.nextSeq(), storedMs: this.#w.timers.wallMs() };
    this.#w.notes.set(JSON.stringify(timer), { timer, ...armed, ...stored });
    return done(undefined);
  }

  async forget(timer: TimerSubject): Promise<Outcome<void, string>> {
    this.#w.notes.delete(JSON.stringify(timer));
    return done(undefined);
  }

  #walk<R extends { readonly seq: number }>(
    rows: readonly R[],
    after: Position | undefined,
    onRow: (r: R) => void,
  ): Walked {
    const failed = this.#w.fault('walk');
    if (typeof failed === 'object') return failed;
    const afterSeq = after?.created === CREATED ? after.seq : 0;
    for (const r of rows) if (r.seq > afterSeq) onRow(r);
    return done({ created: CREATED, seq: this.#w.seq() });
  }
}
