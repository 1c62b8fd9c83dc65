import { done, entryId, lifecycleKey, MENTION_GENERATION, refused } from '@plane3/protocol';
import {
  type EntryFacts,
  Reader,
  type ReaderSettings,
  type StoredEntry,
  type Unremoved,
} from '@plane3/reader';
import {
  MemoryAttachments,
  MemoryCharges,
  MemoryCrashJournal,
  MemoryDeadLetters,
  MemoryDirect,
  MemoryEntryStore,
  MemoryHandOver,
  MemoryMarks,
  MemoryMemberships,
  MemoryRights,
  MemoryTime,
} from '@plane3/reader/memory';

export const INCARNATION = 'chat1';
export const SENDER = 'local.sender';
export const memberKey = (name: string): string =>
  lifecycleKey({ owner: 'local', actor: name, uid: name.padEnd(26, 'x') });

export interface PostOptions {
  readonly channel?: string;
  readonly generation?: number;
  readonly kind?: 'durable' | 'mention';
  readonly seq?: number;
  readonly bytes?: number;
  readonly from?: string;
}

/** What one reader is told by its own fan-out; one that was killed may still act for a while. */
interface Told {
  readonly untold: Map<number, string>;
  endsAt: number;
}

const storedBelow = ({ untold, endsAt }: Told, member: string): number => {
  let below = endsAt;
  for (const [storeSeq, of] of untold) if (of === member) below = Math.min(below, storeSeq);
  return below;
};

/** Longer than any test goes on. */
const ATTACHED_MS = 3_600_000;

/** A reader with everything around it in memory, and hands on all of it. */
export class World {
  readonly store = new MemoryEntryStore();
  readonly handOver = new MemoryHandOver(() => this.time.wallMs());
  readonly rights = new MemoryRights();
  readonly memberships = new MemoryMemberships();
  readonly attachments = new MemoryAttachments();
  readonly marks = new MemoryMarks();
  direct = new MemoryDirect();
  readonly time = new MemoryTime();
  readonly charges = new MemoryCharges();
  readonly dead = new MemoryDeadLetters();
  readonly journal = new MemoryCrashJournal();
  settings: Partial<ReaderSettings>;
  mayLeave: (e: EntryFacts) => boolean = () => true;
  reader: Reader;
  events: string[] = [];
  /** What the surroundings were told to have left the store. */
  readonly removed: EntryFacts[] = [];
  readonly missed: EntryFacts[] = [];
  #seq = 1;
  #boots = 0;

  constructor(settings: Partial<ReaderSettings> = {}) {
    this.settings = settings;
    this.reader = this.#make();
  }

  #make(): Reader {
    const { store, handOver, rights, memberships, attachments, time } = this;
    this.#told.endsAt = this.store.nextSeq; // what is stored from now on is told to another reader
    const told: Told = { untold: new Map(), endsAt: Number.POSITIVE_INFINITY };
    this.#told = told;
    const reader: Reader = new Reader(
      {
        store,
        handOver: handOver.forDaemon(),
        confirmations: handOver.confirmations,
        direct: this.direct,
        holdsFence: async () =>
          this.reader === reader ? done(undefined) : refused('fence-lost', 'another daemon'),
        attachments,
        ...(this.looksAtDurables ? { durables: handOver.durables } : {}),
        marks: this.marks,
        unremoved: this.unremoved,
        charges: this.charges.forDaemon(),
        journal: this.journal,
        isFrame: (body) => body[0] !== 0xff,
        dead: this.dead.forDaemon(() => this.reader === reader),
        rights,
        memberships,
        progress: {
          mayLeaveStore: (e) => this.mayLeave(e),
          removed: (e) => this.removed.push(e),
          missed: (e) => this.missed.push(e),
          ...(this.removesMany ? { storedBelow: (m: string) => storedBelow(told, m) } : {}),
        },
        clock: time,
        timers: time,
      },
      this.settings,
    );
    reader.onEvent((e) => this.events.push(e.kind));
    return reader;
  }

  /** Set: the next readers are terms of one process. */
  unremoved: Unremoved | undefined;
  /** Whether the next reader sees to it that every member has its durable. */
  looksAtDurables = false;
  /** Whether entries may be removed many at a time; each waits a little then. */
  removesMany = false;
  #told: Told = { untold: new Map(), endsAt: Number.POSITIVE_INFINITY };

  /** Stored, and the reader was not told: as a write that is not answered yet. */
  get untold(): Map<number, string> {
    return this.#told.untold;
  }

  /** A new process: nothing of the old reader's memory, and its fence is behind ours. */
  async boot(): Promise<void> {
    this.reader = this.#make();
    this.handOver.fence++;
    const started = this.reader.start({
      fenceSeq: this.handOver.fence,
      incarnation: `d${++this.#boots}`,
    });
    await this.time.settle();
    const o = await started;
    if (o.kind !== 'done') throw new Error(`no start: ${JSON.stringify(o)}`);
  }

  member(name: string, channels: readonly string[] = ['general'], generation = 1): string {
    const key = memberKey(name);
    this.rights.set(key, channels);
    for (const c of channels)
      this.memberships.set(key, c, generation, {
        kind: 'open',
        incarnation: INCARNATION,
        joinCursor: 0,
      });
    return key;
  }

  /** So many of them, `m0` and on. */
  members(count: number): string[] {
    return Array.from({ length: count }, (_, i) => this.member(`m${i}`));
  }

  /** One stored copy; the reader is told of it as fan-out would tell it. */
  post(member: string, o: PostOptions = {}): StoredEntry {
    const stored = this.put(member, o);
    this.reader.noteStored(stored);
    return stored;
  }

  put(member: string, o: PostOptions = {}): StoredEntry {
    const kind = o.kind ?? 'durable';
    const seq = o.seq ?? this.#seq++;
    const generation = kind === 'mention' ? MENTION_GENERATION : (o.generation ?? 1);
    const entry = { member, incarnation: INCARNATION, seq, generation };
    return this.store.put({
      entry,
      entryId: entryId(entry),
      channel: o.channel ?? 'general',
      kind,
      from: o.from ?? SENDER,
      body: new Uint8Array(o.bytes ?? 10),
      bodyBytes: o.bytes ?? 10,
      storedAt: this.time.wallMs(),
    });
  }

  attach(member: string, forMs = ATTACHED_MS): Promise<void> {
    this.attachments.tell({ kind: 'present', member, forMs });
    return this.time.settle();
  }

  /** They are there at once: none has been answered anything when the last one comes. */
  comeBack(members: readonly string[]): void {
    for (const member of members)
      this.attachments.tell({ kind: 'present', member, forMs: ATTACHED_MS });
  }

  /** The member takes and confirms everything that lies there; answers the entry ids. */
  async confirmAll(member: string): Promise<string[]> {
    const taken: string[] = [];
    for (let round = 0; round < 1_000; round++) {
      const copies = this.handOver.of(member).filter((c) => !taken.includes(c.entryId));
      if (copies.length === 0) break;
      for (const c of copies) {
        taken.push(c.entryId);
        this.handOver.ack(c);
      }
      await this.time.settle();
    }
    return taken;
  }
}
