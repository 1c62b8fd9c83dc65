import type { StreamInfo } from '@nats-io/jetstream';
import type { Outcome } from '@plane3/protocol';
import type { ApiRefusal } from './api-codes.ts';
import type { StoredMessage } from './stored-message.ts';

export type Read = Outcome<StoredMessage | undefined, ApiRefusal>;

/** The part of `JetStreamApi` that proofs are made of; it tells what each call means. */
export interface LeaderReads {
  readonly isClustered: boolean;
  streamInfo(
    stream: string,
    o?: { readonly listsRemoved?: true },
  ): Promise<Outcome<StreamInfo, ApiRefusal>>;
  hasSubject(stream: string, filter: string): Promise<Outcome<boolean, ApiRefusal>>;
  atSeq(stream: string, seq: number): Promise<Read>;
  lastOf(stream: string, subject: string): Promise<Read>;
  nextOf(stream: string, subject: string, fromSeq: number): Promise<Read>;
}
