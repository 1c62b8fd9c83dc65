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
  thrownText,
  unknown,
} from '@plane3/protocol';

const ANSWER_WAIT_MS = 2_000;
const ABANDONED_AFTER_NS = 10_000_000_000;
/** A row may have a megabyte, and a broker cuts off a connection for which 64 MiB wait. */
const LOOKS_MAX = 16;
/** Of three brokers the same one is chosen so often in a row once in 243 times. */
const OPINIONS_MAX = 5;
/** With the wait for a turn: longer than the call and the record of one look may take. */
const TURN_AND_LOOK_MS = 6_000;

type Seen = Outcome<Presence | undefined>;
const NO_TURN: Seen = unknown('no turn to look');

/** `absentAt`: the broker of a cluster that has no record. */
type Look = Seen & { readonly absentAt?: string | undefined };

/** Looks by a principal's id. Those who ask for the same one together share a look that began after they asked. */
export function presenceLooks(link: Link, bucket: string): (id: string) => Promise<Seen> {
  /** Of the looks that wait for their turn: when the last who asked gives up. */
  const wantedUntilMs = new Map<string, number>();
  const look = async (id: string): Promise<Seen> => {
    const isWanted = performance.now() < (wantedUntilMs.get(id) ?? 0);
    wantedUntilMs.delete(id);
    if (!isWanted) return NO_TURN;
    return withSecondOpinion(() => lookAtPresence(link, bucket, id)).catch((e) =>
      unknown(thrownText(e)),
    );
  };
  const looks = new SharedReads<string, Seen>(look, LOOKS_MAX);
  return async (id) => {
    wantedUntilMs.set(id, performance.now() + TURN_AND_LOOK_MS);
    return (await within(TURN_AND_LOOK_MS, looks.ask(id))) ?? NO_TURN;
  };
}

/**
 * A cluster puts a look on any broker that has the bucket, also on one that has just come back and whose rows have all
 * expired. So an absence is believed from two of them, or from one that is chosen again and again: it may be the only one.
 */
export async function withSecondOpinion(look: () => Promise<Look>): Promise<Seen> {
  let seen = await look();
  const { absentAt } = seen;
  for (let n = 1; n < OPINIONS_MAX && absentAt !== undefined && seen.absentAt === absentAt; n++)
    seen = await look();
  return seen;
}

/**
 * What another principal says of itself now. An agent may follow presence by a consumer and has no
 * direct read, so each look is a consumer on the one key, which is deleted afterwards. `undefined`:
 * there is no record; the bucket drops one that is not renewed.
 */
async function lookAtPresence(link: Link, bucket: string, id: string): Promise<Look> {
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
    const { num_pending, delivered, cluster } = made.value;
    if (num_pending + delivered.consumer_seq === 0)
      return { ...done(undefined), absentAt: link.isClustered ? cluster?.leader : undefined };
    const m = await within(ANSWER_WAIT_MS, record);
    if (m === undefined) return unknown('the presence record did not arrive');
    const presence = parseRecord(presenceSchema, m.data);
    // A record that names somebody else is none (wire contract section 4).
    return done(presence?.card.id === id ? presence : undefined);
  } finally {
    opened.value.unsubscribe();
    void api.consumerDelete(stream, name); // a silent broker is not waited for twice
  }
}
