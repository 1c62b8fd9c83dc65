import type { StatusData } from '@plane3/endpoint';
import type { ErrorCode, Lifecycle } from '@plane3/protocol';
import type { StreamReport } from '@plane3/space';
import type { BrokerPair, HiddenRead } from '@plane3/space/nats';
import type { CertificateTerm } from '../certificate.ts';
import type { CredentialState } from '../credentials.ts';
import type { WriteFailure } from '../failed-writes.ts';
import type { RenewalReport } from '../renewal.ts';
import type { Seat } from '../seat.ts';
import type { StoreRoom } from '../store-room.ts';
import type { Hole } from '../torn-store.ts';

export type BrokerFacts =
  | {
      readonly kind: 'serves';
      readonly address: string;
      readonly version: string | null;
      readonly external: boolean;
      /** Streams, as the end of its log names them; not known of one elsewhere. */
      readonly damaged?: readonly string[];
      /** Streams of which it has failed to read a file. */
      readonly unread?: readonly string[];
      readonly holes?: readonly Hole[];
      readonly isStoreRemoved?: boolean;
    }
  /** Somebody listens at the recorded address, and no record of this root names its process. */
  | {
      readonly kind: 'not-ours';
      readonly address: string;
      readonly version: string | null;
      readonly pid: number | null;
      /** Of another mesh, if it was started for one. */
      readonly root: string | null;
      /** Of that mesh, if it has another name. */
      readonly space?: string;
    }
  | {
      readonly kind: 'down';
      readonly address: string;
      readonly external: boolean;
      /** It runs, and listens once it has read its store. */
      readonly reads?: boolean;
      /** `up` would not start it. */
      readonly isClockBehind?: boolean;
    };

/** A durable that is not as its member needs it. */
export interface WrongDurable {
  readonly agent: string;
  readonly detail: string;
  /** Gone with each start of a single broker, and made again by the daemon. */
  readonly comesWithDaemon?: true;
}

/** A lifecycle with a credential that is not revoked. */
interface Issued {
  readonly lifecycle: Lifecycle;
  readonly isRetired: boolean;
  /** The last change of its row, which for a living one is its last credential. */
  readonly sinceMs: number;
  readonly untilMs: number;
  /** Public keys that the broker still takes. */
  readonly keys: readonly string[];
}

/** The agent that has most of something. */
export interface Suspect {
  readonly principal: string;
  readonly count: number;
}

/** An agent's file without the credential that its name says. */
interface WrongFile {
  readonly file: string;
  /** In words; `undefined`: nothing that can be read as a credential. */
  readonly holds: string | undefined;
  /** Whose file it is, if that one lives. */
  readonly agent: Lifecycle | undefined;
}

/** An agent's read of history that has given out more than there is. */
export interface Replay {
  readonly principal: string;
  readonly postsPerS: number;
}

/** At the consumers of one agent, or at the durable that the `agents` of a role share. */
export type WaitingPulls = { readonly count: number } & (
  | { readonly principal: string }
  | { readonly role: string; readonly agents: number }
);

/** What was asked and not answered is `undefined`, which is no finding by itself. */
export interface Facts {
  readonly nowMs: number;
  readonly broker: BrokerFacts;
  /** Why the broker could not be asked with credentials that are fresh. `isExpired`: its certificate. */
  readonly refused:
    | {
        readonly code: ErrorCode;
        readonly detail: string;
        readonly isExpired?: boolean;
        /** Where a file of the keys is damaged, which no command issues anew. */
        readonly help?: string;
      }
    | undefined;
  /** What the broker stores no more, in words. */
  readonly failedWrite: WriteFailure | undefined;
  /** Why something in the broker is unknown. */
  readonly unread: string | undefined;
  /** By messages a second. Both are looked for only where answers are missing, since it takes a while. */
  readonly loudest?: Suspect | undefined;
  readonly mostSubscribed?: Suspect | undefined;
  readonly replays: readonly Replay[] | undefined;
  readonly waitingPulls?: readonly WaitingPulls[] | undefined;
  readonly seat: Seat | undefined;
  readonly leaseTtlMs: number;
  /** A daemon of this root, as its process record says, unless it serves other shards than the first. */
  readonly daemonPid: number | undefined;
  readonly status: StatusData | undefined;
  /** The same of the shards behind the first, in their order. */
  readonly further: readonly { readonly seat: Seat; readonly status?: StatusData | undefined }[];
  /** The daemon of one of several shards has refused with `end-lost`, wherever it ran. */
  readonly repairWanted: boolean;
  /** Why the last daemon of this root ended by itself. */
  readonly ended: { readonly code: ErrorCode; readonly text: string } | undefined;
  readonly managerRuns: boolean;
  readonly renewal: RenewalReport | undefined;
  readonly credentials: readonly CredentialState[];
  /** With TLS: of the broker that `up` starts, else the first to end of those elsewhere. */
  readonly certificate: CertificateTerm | undefined;
  /** What speaks against the `$SYS` pair. */
  readonly observer: { readonly code: ErrorCode; readonly detail: string } | undefined;
  /** The broker takes the other keys of this root, and not the one that signs for `$SYS`. */
  readonly systemKeyRefused: boolean;
  readonly evictor: 'present' | 'absent';
  /** Two keys may sign the pair: their change is under way, was cut off, or is undone at the broker. */
  readonly rotating: boolean;
  /** The root bears the mark of a restore, which is under way or was cut off. */
  readonly restoring: boolean;
  readonly streams: readonly StreamReport[] | undefined;
  readonly durables: readonly WrongDurable[] | undefined;
  /** Agents with a valid credential whose key no row names; `lives`: the name has a living row. */
  readonly unrecorded: readonly { readonly agent: string; readonly lives: boolean }[] | undefined;
  readonly wrongFiles: readonly WrongFile[] | undefined;
  readonly issued: readonly Issued[] | undefined;
  /** Those that count against the bounds. */
  readonly revokedKeys: number;
  /** How this machine's clock differs from the broker's, in words. */
  readonly clocksApart: string | undefined;
  /** One of the reads of history that no list shows. */
  readonly hidden: HiddenRead | undefined;
  /** A broker of the cluster that the streams miss, in words. */
  readonly absent: string | undefined;
  /** Two brokers of the cluster that do not reach each other. */
  readonly unrouted: BrokerPair | undefined;
  /** Revoked keys that the broker would let in. */
  readonly unrefused: number | undefined;
  readonly rooms: readonly StoreRoom[];
  readonly supervised: boolean;
  readonly atBoot: boolean;
}
