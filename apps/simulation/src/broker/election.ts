import { headersOf, type Message } from './wire.ts';

const EXPECTS = 'Nats-Expected-Last-Subject-Sequence';
const REMOVAL = /\.STREAM\.(MSG\.DELETE|PURGE)\./;

/** As by a stream that has no leader or is overrun: without a word, as if nobody were there, with an error. */
export type Dropped = 'silently' | 'unheard' | 'refused';

/**
 * A stream changes its leader. At first the old one has only lost its majority: it answers reads, and puts
 * changes into its log without a word. Then nobody leads. The new one applies a beginning of that log.
 */
export class Election {
  /** What becomes of an API call while nobody leads; `undefined`: the old leader is still there. */
  vacant: Dropped | undefined;
  /** Nobody will answer these. */
  readonly log: Message[] = [];
  /** By subject and id: how often a write was sent meanwhile. */
  readonly tries = new Map<string, number>();
  readonly #underWay = new Set<string>();

  /** `undefined`: it is carried out as ever. */
  meet(m: Message, isCall: boolean): Dropped | undefined {
    const claims = claimsOf(m);
    if (claims.length > 0) {
      const write = `${m.subject} ${claims[0]}`;
      this.tries.set(write, (this.tries.get(write) ?? 0) + 1);
    }
    if (this.vacant !== undefined) return isCall ? this.vacant : 'unheard';
    if (isCall && !REMOVAL.test(m.subject)) return undefined;
    if (claims.some((c) => this.#underWay.has(c))) return 'refused';
    for (const c of claims) this.#underWay.add(c);
    this.log.push({ ...m, reply: '' });
    return 'silently';
  }
}

/** Its id, and the subject that it expects something of: a leader takes one write at a time with either. */
function claimsOf(m: Message): string[] {
  const h = headersOf(m.headers);
  const expected = h.has(EXPECTS) ? (h.get(`${EXPECTS}-Subject`) ?? m.subject) : undefined;
  return [h.get('Nats-Msg-Id'), expected].filter((c) => c !== undefined);
}
