import { randomBytes } from 'node:crypto';
import { JetStreamApi, type Link, type Msg, within } from '@plane3/link';
import {
  bucketStream,
  bucketSubject,
  done,
  type Outcome,
  type Presence,
  parseRecord,
  presenceSchema,
  SharedReads,
  unknown,
} from '@plane3/protocol';

const ANSWER_WAIT_MS = 2_000;
const ABANDONED_AFTER_NS = 10_000_000_000;
/** A row may have a megabyte, and a broker cuts off a connection for which 64 MiB wait. */
const LOOKS_MAX = 16;
/** With the wait for a turn: as long as the two calls and the record of one look may take. */
const TURN_AND_LOOK_MS = 6_000;

type Seen = Outcome<Presence | undefined>;

/** Looks by a principal's id. Those who ask for the same one together share a look that began after they asked. */
export function presenceLooks(link: Link, bucket: string): (id: string) => Promise<Seen> {
  const look = (id: string) => lookAtPresence(link, bucket, id).catch((e) => unknown(String(e)));
  const looks = new SharedReads<string, Seen>(look, LOOKS_MAX);
  return async (id) =>
    (await within(TURN_AND_LOOK_MS, looks.ask(id))) ?? unknown('no turn to look');
}

/**
 * What another principal says of itself now. An agent may follow presence by a consumer and has no
 * direct read, so each look is a consumer on the one key, which is deleted afterwards. `undefined`:
 * there is no record; the bucket drops one that is not renewed.
 */
async function lookAtPresence(link: Link, bucket: string, id: string): Promise<Seen> {
  const api = new JetStreamApi(link);
  const stream = bucketStream(bucket);
  const name = `look_${randomBytes(8).toString('hex')}`;
  const inbox = `${link.inboxPrefix}.${name}`;
  const { promise: record, resolve: arrived } = Promise.withResolvers<Msg>();
  const opened = await link.subscribe(inbox, (m) => arrived(m));
  if (opened.kind !== 'done') return opened;
  try {
    const made = await api.consumerCreate(stream, {
      name,
      deliver_subject: inbox,
      deliver_policy: 'last_per_subject',
      filter_subject: bucketSubject(bucket, id),
      ack_policy: 'none',
      mem_storage: true,
      inactive_threshold: ABANDONED_AFTER_NS,
    });
    if (made.kind !== 'done') return made;
    if (made.value.num_pending + made.value.delivered.consumer_seq === 0) return done(undefined);
    const m = await within(ANSWER_WAIT_MS, record);
    if (m === undefined) return unknown('the presence record did not arrive');
    const presence = parseRecord(presenceSchema, m.data);
    // A record that names somebody else is none (wire contract section 4).
    return done(presence?.card.id === id ? presence : undefined);
  } finally {
    opened.value.unsubscribe();
    await api.consumerDelete(stream, name);
  }
}
