import { bearsBrokerHeader, type Link, type Msg, statusOf } from '@plane3/link';
import {
  done,
  type LifecycleKey,
  type Outcome,
  parseLifecycle,
  parseSentAck,
  type SpaceNames,
} from '@plane3/protocol';
import { type AckPayload, type AckSeen, detailOf, payloadOf } from '../confirmation.ts';
import type { Confirmations } from '../ports.ts';
import { type MemberIn, membersIn } from './members-in.ts';
import { nextHoldMs } from './pulls.ts';

const PREFIX = 'dlv_';

/** The member whose durable has that name; no part of a lifecycle has a dash in it. */
export const memberOfDurable: MemberIn = membersIn((durable) =>
  durable.startsWith(PREFIX)
    ? parseLifecycle(durable.slice(PREFIX.length).replaceAll('-', '.'))
    : undefined,
);

/** Acks as the broker sees them: a plain subscription beside its own (wire contract section 5). */
export class NatsConfirmations implements Confirmations {
  readonly #link: Link;
  readonly #stream: string;

  constructor(o: { readonly link: Link; readonly names: SpaceNames }) {
    this.#link = o.link;
    this.#stream = o.names.streams.dlv;
  }

  async open(onAck: (ack: AckSeen) => void): Promise<Outcome<() => void, 'permission-denied'>> {
    const o = await this.#link.subscribe(`$JS.ACK.${this.#stream}.>`, (m) => {
      // What the broker delivers here for somebody else bears that message's own subject.
      const at = parseSentAck(m.subject);
      if (at?.stream !== this.#stream) return;
      // A pull consumer's delivery would have the broker's own ack subject to reply to.
      const made = m.reply?.startsWith('$JS.') === true;
      const detail = detailOf(m.data);
      const payload = isBrokers(m) ? brokersOwn(m) : made ? 'other' : payloadOf(m.data);
      const pullsForMs = payload === 'ack' && m.reply ? nextHoldMs(m.data) : undefined;
      onAck({
        durable: at.consumer,
        seq: at.seq,
        storedNs: at.storedNs,
        payload,
        ...(pullsForMs === undefined ? {} : { pullsForMs }),
        ...(detail === undefined ? {} : { detail }),
      });
    });
    return o.kind === 'done' ? done(() => o.value.unsubscribe()) : o;
  }

  heard(): Promise<unknown> {
    return this.#link.flush();
  }

  memberOf(durable: string): LifecycleKey | undefined {
    return memberOfDurable(durable);
  }
}

/**
 * The broker takes any empty message for an ack, its own status answers too. Clients may put headers
 * on theirs, as for tracing: only those that the broker makes tell.
 */
const isBrokers = (m: Msg): boolean => statusOf(m) !== 0 || bearsBrokerHeader(m);

const brokersOwn = ({ data }: Msg): AckPayload => (data.length === 0 ? 'broker' : 'other');
