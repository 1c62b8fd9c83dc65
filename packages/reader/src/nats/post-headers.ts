import { crc32 } from 'node:zlib';
import { type HeaderList, SharedHeaders } from '@plane3/link';
import { FRAME_VERSION, HEADER } from '@plane3/protocol';
import type { StoredEntry } from '../model.ts';

/** Members are handed over to at their own pace; posts further apart are encoded anew. */
const POSTS_KEPT = 4_096;

/** `Cotal-Sig` of a post's frame. Called once for the copies of a post that go out together. */
export type SignFrame = (entry: StoredEntry) => string;

interface Kept {
  readonly seq: number;
  readonly incarnation: string;
  /** Of its frame: behind a power cut a retried dead letter and a new post can have one sequence. */
  readonly checksum: number;
  readonly shared: SharedHeaders;
}

/** Header lines that all copies of a post share, encoded once for those that go out together. */
export class PostHeaders {
  readonly #sign: SignFrame;
  readonly #ofMode: () => HeaderList;
  /** The place of a post is given by its sequence. */
  readonly #kept: (Kept | undefined)[] = new Array(POSTS_KEPT).fill(undefined);

  /** `ofMode`: what one way of handing over adds to the lines that every frame bears. */
  constructor(sign: SignFrame, ofMode: () => HeaderList) {
    this.#sign = sign;
    this.#ofMode = ofMode;
  }

  /** `undefined`: a line would break out of the block. */
  of(entry: StoredEntry): SharedHeaders | undefined {
    const { seq, incarnation } = entry.entry;
    const at = seq % POSTS_KEPT;
    const known = this.#kept[at];
    const checksum = crc32(entry.body);
    if (known?.seq === seq && known.incarnation === incarnation && known.checksum === checksum)
      return known.shared;
    const shared = SharedHeaders.of([
      [HEADER.frame, String(FRAME_VERSION)],
      [HEADER.seq, String(seq)],
      [HEADER.signature, this.#sign(entry)],
      ...this.#ofMode(),
    ]);
    if (shared !== undefined) this.#kept[at] = { seq, incarnation, checksum, shared };
    return shared;
  }

  /** The lines are other ones from now on. */
  clear(): void {
    this.#kept.fill(undefined);
  }
}
