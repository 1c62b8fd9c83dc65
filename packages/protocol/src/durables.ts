import { type Lifecycle, principalId } from './ids.ts';
import type { SpaceNames } from './names.ts';
import { directDurable, handOverDurable, handOverSubject, roleDurable } from './subjects.ts';

/** How long the broker waits for an acknowledgement before it gives a message out again. */
export const DURABLE_ACK_WAIT_MS = 60_000;
const NS_PER_MS = 1_000_000;
/** Pull requests that one durable keeps waiting. */
const WAITING_PULLS_MAX = 512;

/** A durable as the broker's configuration knows it. */
export interface DurableConfig {
  readonly durable_name: string;
  readonly filter_subject: string;
  readonly ack_policy: 'explicit';
  readonly ack_wait: number;
  readonly max_deliver: -1;
  readonly max_ack_pending: number;
  readonly max_waiting: number;
  readonly deliver_policy: 'all' | 'by_start_sequence';
  readonly opt_start_seq?: number;
  readonly replay_policy: 'instant';
  readonly mem_storage?: true;
}

/** Messages that a durable has out at a time; behind them it gives out no new one. */
export const DURABLE_UNCONFIRMED_MAX = 1_000;

const durable = (name: string, filter: string, ackWaitMs = DURABLE_ACK_WAIT_MS): DurableConfig => ({
  durable_name: name,
  filter_subject: filter,
  ack_policy: 'explicit',
  ack_wait: ackWaitMs * NS_PER_MS,
  max_deliver: -1,
  max_ack_pending: DURABLE_UNCONFIRMED_MAX,
  max_waiting: WAITING_PULLS_MAX,
  deliver_policy: 'all',
  replay_policy: 'instant',
});

/**
 * The member's hand-over durable. From the first message on: its subject bears the lifecycle's
 * uid, so that nothing older can be there, and a repair makes exactly the same one again. Its state
 * lies in the broker's memory: a state file per member is what a thousand members would wait for. Not
 * where the stream has replicas: one that was restarted without it helps to elect no leader (ADR 53).
 */
export const handOverDurableConfig = (
  names: SpaceNames,
  member: Lifecycle,
  ackWaitMs?: number,
  isReplicated = false,
): DurableConfig => ({
  ...(isReplicated ? {} : { mem_storage: true }),
  ...durable(handOverDurable(member), handOverSubject(names.prefix, member), ackWaitMs),
});

/** Direct messages to the principal from `frontier + 1` on: earlier ones were for earlier lives. */
export const directDurableConfig = (
  names: SpaceNames,
  member: Lifecycle,
  frontier: number,
): DurableConfig => ({
  ...durable(directDurable(member), `${names.prefix}.inst.${principalId(member)}.*.*`),
  deliver_policy: 'by_start_sequence',
  opt_start_seq: frontier + 1,
});

/** Shared by all agents of the role. */
export const roleDurableConfig = (names: SpaceNames, role: string): DurableConfig =>
  durable(roleDurable(role), `${names.prefix}.svc.${role}.*.*`);
