import { type HeaderList, JetStreamApi, type Link, Publisher } from '@plane3/link';
import { done, type Outcome, type SpaceNames, unknown } from '@plane3/protocol';
import type { StoreRefusal } from '../ports.ts';
import { purgeAmongCopies } from './junk.ts';
import { LastingPurges } from './lasting-purges.ts';
import { inOurWords } from './refusals.ts';

/** Behind a flood a write waits up to 9 s in the stream's queue, and a purge of many subjects takes as long. */
const ANSWER_MS_MAX = 20_000;
/** A full queue has refused five writes of six. */
const BLANKS_MAX = 32;

interface Options {
  readonly link: Link;
  readonly names: SpaceNames;
  /** The header by which a blank expires; none where the stream does not allow it. */
  readonly ttl: () => HeaderList;
  readonly fenceSeq: () => number;
  readonly isClosed: () => boolean;
  readonly holdsFence?: () => Promise<Outcome<void>>;
}

/**
 * Purges the subjects of copies, for junk may lie on any number of them (ADR 142, 144). The copies that go with it
 * are handed over anew. Answers the sequence of a blank, if one could be stored: all that lay there at the call lies below.
 */
export async function purgeJunk(o: Options): Promise<Outcome<number | undefined, StoreRefusal>> {
  const api = new JetStreamApi(o.link, { timeoutMs: ANSWER_MS_MAX });
  const publisher = new Publisher(o.link, { timeoutMs: ANSWER_MS_MAX });
  const blanks = new LastingPurges({ ...o, api, publisher });
  async function storeBlank(): Promise<number | undefined> {
    const untilMs = performance.now() + ANSWER_MS_MAX;
    for (let n = 0; n < BLANKS_MAX && !o.isClosed() && performance.now() < untilMs; n++) {
      const blank = await blanks.blankAtEnd();
      if (blank.kind !== 'unknown') return blank.kind === 'done' ? blank.value : undefined;
    }
    return undefined;
  }
  try {
    const info = await api.streamInfo(o.names.streams.dlv);
    if (info.kind !== 'done') return inOurWords(info);
    const blankSeq = await storeBlank(); // first, where there is room: without one a killed broker has more strays
    // Proved behind the look at the end, so a successor's copies lie above that.
    const held = await o.holdsFence?.();
    if (held?.kind === 'unknown') return held;
    if (o.isClosed()) return unknown('closed');
    const endSeq = blankSeq ?? info.value.state.last_seq + 1;
    const belowSeq = held?.kind === 'done' ? endSeq : o.fenceSeq();
    const purged = await purgeAmongCopies({ api, names: o.names }, belowSeq);
    return purged.kind === 'unknown' ? purged : done(blankSeq ?? (await storeBlank()));
  } finally {
    publisher.close();
  }
}
