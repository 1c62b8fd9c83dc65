import { MEMBER_GAPS_PREFIX } from '@plane3/fan-out';
import { Bucket, isMarker, JetStreamApi, type Link, type Publisher } from '@plane3/link';
import { bucketSubject, type LifecycleKey } from '@plane3/protocol';
import { CHARGES_PREFIX, MARKS_PREFIX } from '@plane3/reader/nats';
import { LEFT_PREFIX } from './left-channels.ts';

const PREFIXES = [CHARGES_PREFIX, MARKS_PREFIX, MEMBER_GAPS_PREFIX, LEFT_PREFIX];
/** Nobody follows these rows, so nobody has to see a marker. */
const MARKER_SECONDS = 1;

/**
 * What removed rows of members leave in the state bucket. The next write of a living member expects the
 * revision of its marker, so only those of the retired may go. A stale daemon that expects an older
 * revision is refused with or without one.
 */
export class StateMarkers {
  readonly #api: JetStreamApi;
  readonly #bucket: Bucket;

  constructor(o: { readonly link: Link; readonly publisher: Publisher; readonly bucket: string }) {
    this.#api = new JetStreamApi(o.link);
    this.#bucket = new Bucket(o.link, o.publisher, o.bucket);
  }

  /** Who is known to have a row or a marker; nobody where the bucket lets nothing expire. */
  async members(): Promise<ReadonlySet<LifecycleKey>> {
    const { name, stream } = this.#bucket;
    const found = PREFIXES.map(async (prefix) => {
      const head = bucketSubject(name, prefix);
      const info = await this.#api.streamInfo(stream, { subjectsFilter: `${head}>` });
      if (info.kind !== 'done' || info.value.config.allow_msg_ttl !== true) return [];
      return Object.keys(info.value.state.subjects ?? {}).map((s) => s.slice(head.length));
    });
    return new Set((await Promise.all(found)).flat());
  }

  /** Nothing depends on it: what fails, or is removed later, goes with a second look or the next start. */
  async expire(retired: LifecycleKey): Promise<void> {
    const { name, stream } = this.#bucket;
    for (const key of PREFIXES.map((prefix) => prefix + retired)) {
      const last = await this.#api.lastOf(stream, bucketSubject(name, key));
      if (last.kind !== 'done') return;
      if (last.value !== undefined && isMarker(last.value))
        await this.#bucket.remove(key, last.value.seq, { ttlSeconds: MARKER_SECONDS });
    }
  }
}
