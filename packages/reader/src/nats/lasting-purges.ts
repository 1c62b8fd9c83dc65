import type { HeaderList, JetStreamApi, PublishAnswer, Publisher } from '@plane3/link';
import { done, type Outcome, refused, type SpaceNames } from '@plane3/protocol';
import type { StoreRefusal } from '../ports.ts';
import { publishBlank } from './blanks.ts';
import { inOurWords, notWritten } from './refusals.ts';

/** A block of the broker's store has 8 MB, or 2 where it is encrypted. */
const BLANK_EVERY_BYTES = 256 << 10;
/** What a stored copy has beside its body, about: subject and headers. */
const COPY_REST_BYTES = 512;

interface Options {
  readonly publisher: Publisher;
  readonly api: JetStreamApi;
  readonly names: SpaceNames;
  /** The header by which a copy expires; none where the stream does not allow it. */
  readonly ttl: () => HeaderList;
}

/**
 * Purges of the hand-over stream that outlast a `kill -9` of the broker. Where a purge has emptied a
 * block of its store, most of that block is back afterwards. So blanks lie between the copies, which
 * these purges leave and no durable gives out. They expire like copies: of a block that fills slowly the
 * last few may still come back, as strays (ADR 72).
 */
export class LastingPurges {
  readonly #o: Options;
  #sinceBlankBytes = 0;

  constructor(o: Options) {
    this.#o = o;
  }

  /** One with a body of that size was sent. */
  noteCopy(bytes: number): void {
    this.#sinceBlankBytes += bytes + COPY_REST_BYTES;
    if (this.#sinceBlankBytes >= BLANK_EVERY_BYTES && this.#o.ttl().length > 0) void this.#blank();
  }

  /** Answers how many copies of `subject` lay below the sequence. */
  async below(copySeq: number, subject: string): Promise<Outcome<number, StoreRefusal>> {
    const { api, names } = this.#o;
    if (copySeq <= 1) return done(0); // nothing lies there, so no blank is needed
    const blank = await this.blankAtEnd(); // for the last block, which may have none yet
    if (blank.kind !== 'done') return blank;
    return inOurWords(await api.purge(names.streams.dlv, { subject, upToSeq: copySeq }));
  }

  /** Answers its sequence. */
  async blankAtEnd(): Promise<Outcome<number, StoreRefusal>> {
    if (this.#o.ttl().length === 0) return refused('rejected', 'a blank would stay for ever');
    const blank = await this.#blank();
    return blank.kind === 'done' ? done(blank.value.seq) : notWritten(blank);
  }

  #blank(): Promise<PublishAnswer> {
    this.#sinceBlankBytes = 0;
    return publishBlank(this.#o, this.#o.ttl());
  }
}
