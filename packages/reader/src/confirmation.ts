/** What confirms (wire contract section 5: the plain JetStream ack on the member's own durable). */
export type AckPayload =
  | 'ack'
  | 'nak'
  | 'term'
  | 'progress'
  /** The broker's own words without a body: it takes them for an ack. */
  | 'broker'
  | 'other';

/** A message on `$JS.ACK.<hand-over stream>.>`, as it came. */
export interface AckSeen {
  /** Name of the durable in its subject. */
  readonly durable: string;
  /** Sequence in the hand-over stream. */
  readonly seq: number;
  /** Stored timestamp in its subject, ns since the epoch as a text. */
  readonly storedNs: string;
  readonly payload: AckPayload;
  /** Behind a TERM: why, in the member's own words. */
  readonly detail?: string;
  /** Of `+NXT`, which is a pull too: how long that waits. */
  readonly pullsForMs?: number;
}

export type AckMeaning =
  | 'confirm'
  /** Busy: the broker redelivers; not charged. */
  | 'busy'
  /** The member will never take it. */
  | 'refuse'
  | 'working'
  /** Somebody has made the broker confirm in the member's place: it gives the copy out no more. */
  | 'forged'
  /** Nothing that a member says with an ack. */
  | 'foreign';

export function meaningOf(ack: Pick<AckSeen, 'payload'>): AckMeaning {
  switch (ack.payload) {
    case 'ack':
      return 'confirm';
    case 'nak':
      return 'busy';
    case 'term':
      return 'refuse';
    case 'progress':
      return 'working';
    case 'broker':
      return 'forged';
    case 'other':
      return 'foreign';
  }
}

/** A body that is neither empty nor one of the four words is no ack at all. */
export function payloadOf(body: Uint8Array): AckPayload {
  if (body.length === 0) return 'ack';
  // A NAK or a TERM may carry a delay or a reason behind a blank.
  const word = String.fromCharCode(...body.subarray(0, 5));
  const next = body[5];
  // `+OK` is an older word for it, and `+NXT` asks for the next message beside.
  if (word === '+ACK' || word === '+OK' || word.startsWith('+NXT')) return 'ack';
  if (word === '-NAK' || (word === '-NAK ' && next !== undefined)) return 'nak';
  if (word === '+TERM') return next === undefined || next === 0x20 ? 'term' : 'other';
  return word === '+WPI' ? 'progress' : 'other';
}

/** Of a member's words this much is read. */
const DETAIL_BYTES_MAX = 512;

/** What stands behind `+TERM `; `undefined` for every other body. Anybody may have written it. */
export function detailOf(body: Uint8Array): string | undefined {
  if (body.length <= 6 || payloadOf(body) !== 'term') return undefined;
  return new TextDecoder().decode(body.subarray(6, 6 + DETAIL_BYTES_MAX));
}
