import type { DeliveryHandlers, StatusPart } from '@plane3/endpoint';
import type { Trials } from '@plane3/fan-out';
import type { LeaseRuntime } from '@plane3/lease';
import type { Publisher } from '@plane3/link';
import type { Outcome, Plane3Error, SpaceNames } from '@plane3/protocol';
import type { EntryFacts, EntryState, Reader, Unremoved } from '@plane3/reader';
import type { Connections } from './connections.ts';
import type { Time } from './host.ts';
import type { Logger } from './log.ts';
import type { Mesh } from './mesh.ts';
import type { Settings } from './settings.ts';
import type { Shard } from './shard.ts';
import type { StreamsWatch } from './streams-watch.ts';
import type { Recollection } from './witness.ts';

/** What one term of the lease is built from. */
export interface EngineParts {
  readonly settings: Settings;
  readonly log: Logger;
  readonly time: Time;
  readonly shard: Shard;
  /** Those of the shard. */
  readonly names: SpaceNames;
  readonly connections: Connections;
  /** Of the process: what it has found outlasts a term. */
  readonly streams: StreamsWatch;
  /** The same. */
  readonly trials: Trials;
  readonly mesh: Mesh;
  readonly lease: LeaseRuntime;
  /** Into the vault, for rows that no fence guards: nothing is sent once the term is in doubt. */
  readonly termWrites: Publisher;
  /** Principal that the lease row names. */
  readonly holder: string;
  readonly incarnation: string;
  /** Advances with every term; part of every reply's subject. */
  readonly epoch: string;
  readonly fence: { readonly inbox: number; readonly dlv: number };
  /** It goes on with buckets made anew, and with lost rights for which a start was refused before. */
  readonly acceptsLosses: boolean;
  /** Earlier terms of this process that ended at a fence, as for a hand-over stream made anew. */
  readonly fencesLost: number;
  readonly recollection: Recollection;
  readonly unremoved: Unremoved;
  readonly observer: { readonly evictor: 'present' | 'absent' };
  readonly observerTrouble: () => string | undefined;
  readonly schedules: () => StatusPart;
  readonly feed: () => StatusPart;
  /** Commands that are the same in every term. */
  readonly host: DeliveryHandlers;
  /** Before anything of it runs, so that a doubt during the start ends it as well. */
  readonly onBegun: (engine: Engine) => void;
  readonly onFenceLost: (detail: string) => void;
  readonly onFatal: (e: Plane3Error) => void;
  /** An operator wants the process to finish within that time. */
  readonly onDrain: (waitMs: number) => void;
}

export interface Engine {
  /** How each part stands at this moment, and what follows for the whole. */
  look(): {
    readonly state: 'starting' | 'serving' | 'degraded';
    readonly reason?: string;
    readonly parts: Readonly<Record<string, StatusPart>>;
  };
  /** What is the matter with an entry of the store; `undefined`: nobody can tell now. */
  stateOf(entry: EntryFacts): EntryState | undefined;
  readonly disconnected: Reader['disconnected'];
  /** Nothing new is handed over; answers how many copies no member confirmed within that time. */
  drain(waitMs: number): Promise<Outcome<number>>;
  /** At once: no intake, no write, no answer. For a lease that is in doubt. */
  quiesce(): Promise<void>;
  /** Orderly: what is unconfirmed is taken back first. */
  stop(): Promise<void>;
}
