import { setTimeout as sleep } from 'node:timers/promises';
import { BucketView, type Link } from '@plane3/link';
import { Allowance, parseLifecycle, parseRecord, presenceSchema } from '@plane3/protocol';
import type { PresenceSeen } from '@plane3/reader/nats';

const AGAIN_MS = 1_000;
/** Of one key (ADR 70); the first record of a second is read however large. */
const ROW_BYTES_PER_S = 256 << 10;
/** An agent can have those stored under the key of another, whose allowance they must not spend. */
const BROKERS_ANSWER = /^\{"(?:type":"io\.nats\.|server":|stream":|error":)/;
const ANYBODY = '';
/** More than the id of a principal has. */
const KEY_LENGTH_MAX = 256;
/** Without a copy of unknown fields, which may be 100,000. */
const knownFields = presenceSchema.extend({ card: presenceSchema.shape.card.strip() }).strip();

/** Who is there, heard once for all shards and terms of a process, on a connection of its own (ADR 152). */
export class PresenceFollower {
  readonly view: BucketView<PresenceSeen>;
  #isBegun = false;

  constructor(link: Link, bucket: string) {
    this.view = new BucketView(link, bucket, {
      parse: withinAllowance(),
      keyLengthMax: KEY_LENGTH_MAX,
    });
  }

  /**
   * Until the view is stopped; harmless when repeated. Presence says when something is handed over, never
   * whether: no start waits for it or fails with it.
   */
  async follow(): Promise<void> {
    if (this.#isBegun) return;
    this.#isBegun = true;
    while (this.view.state !== 'stopped' && (await this.view.start()).kind !== 'done')
      await sleep(AGAIN_MS, undefined, { ref: false });
  }
}

/** A row that is not read says nothing, like one that went. */
export function withinAllowance(): typeof readPresence {
  const allowance = new Allowance(ROW_BYTES_PER_S);
  return (bytes, key) => {
    const isAnswer = BROKERS_ANSWER.test(String.fromCharCode(...bytes.subarray(0, 20)));
    const isRead = allowance.take(isAnswer ? ANYBODY : key, bytes.length, performance.now());
    return isRead ? readPresence(bytes, key) : undefined;
  };
}

/** Only what is needed, and bounded: an agent's record of 1 MB can take 20 MB once it is parsed. */
function readPresence(bytes: Uint8Array, key: string): PresenceSeen | undefined {
  const record = parseRecord(knownFields, bytes);
  if (record?.card.id !== key) return undefined;
  const { status, lifecycleUid, handOver } = record;
  if (parseLifecycle(`${key}.${lifecycleUid}`) === undefined) return undefined;
  return {
    card: { id: key },
    status,
    lifecycleUid,
    handOver: handOver === 'direct' ? handOver : undefined,
  };
}
