import type { ApiRefusal, ConsumerInfo, JetStreamApi, StreamInfo } from '@plane3/link';
import {
  atLeast,
  done,
  type NotDone,
  type Outcome,
  refused,
  type SpaceNames,
  TIMER_AGE_MS_MAX,
} from '@plane3/protocol';
import type { OpenRefusal } from '../ports.ts';
import { ledDurable } from './led-durable.ts';

/** The first broker that fires schedules; older ones take them without effect. */
const SCHEDULES_VERSION_MIN = '2.12.0';

export interface DurableWish {
  readonly stream: string;
  readonly name: string;
  readonly filter: string;
  readonly ackWaitMs: number;
}

const NS_PER_MS = 1_000_000;

export function checkVersion(version: string): Outcome<void, OpenRefusal> {
  return atLeast(version, SCHEDULES_VERSION_MIN)
    ? done(undefined)
    : refused('broker-too-old', `${minor(version)} < ${minor(SCHEDULES_VERSION_MIN)}`);
}

/** `2.11.4` to `2.11`. */
const minor = (version: string): string => version.replace(/^v?(\d+\.\d+).*$/, '$1');

/** Reads back what the space was made with: a setting that an old broker dropped shows here. */
export async function checkStreams(
  api: JetStreamApi,
  names: SpaceNames,
): Promise<Outcome<void, OpenRefusal>> {
  const { timerRequests, timers } = names.streams;
  for (const [stream, isScheduler] of [
    [timerRequests, false],
    [timers, true],
  ] as const) {
    const info = await api.streamInfo(stream);
    if (info.kind !== 'done') return translated(info, stream);
    const fault = isScheduler
      ? timerStreamFault(info.value, names.prefix)
      : requestStreamFault(info.value, names.prefix);
    if (fault !== undefined) return refused('stream-mismatch', `${stream}: ${fault}`);
  }
  return done(undefined);
}

function requestStreamFault({ config }: StreamInfo, prefix: string): string | undefined {
  const { allow_msg_schedules } = config as { allow_msg_schedules?: boolean };
  if (allow_msg_schedules === true) return 'schedules must be off where agents publish';
  if (config.allow_rollup_hdrs) return 'roll-ups must be off where agents publish';
  if (config.storage !== 'file') return `storage ${config.storage}, needs file`;
  return missingSubject(config.subjects, [`${prefix}.ept.*.*.*.*.schedule`]);
}

function timerStreamFault({ config }: StreamInfo, prefix: string): string | undefined {
  const { allow_msg_schedules } = config as { allow_msg_schedules?: boolean };
  if (allow_msg_schedules !== true) return 'schedules are off';
  if (config.retention !== 'limits') return `retention ${config.retention}, needs limits`;
  if (config.discard === 'new') return 'discards new messages when full: due ones would be stuck';
  // The broker makes room by dropping the oldest, which are timers that nobody would miss.
  for (const limit of ['max_msgs', 'max_bytes', 'max_msgs_per_subject'] as const)
    if (config[limit] > 0) return `${limit} is ${config[limit]}: armed timers would be dropped`;
  if (config.max_age > 0 && config.max_age < TIMER_AGE_MS_MAX * NS_PER_MS)
    return `max_age is ${config.max_age / NS_PER_MS} ms: armed timers would be dropped`;
  if (config.storage !== 'file') return `storage ${config.storage}, needs file`;
  const subjects = ['armed', 'fire'].map((verb) => `${prefix}.ept.*.*.*.*.${verb}`);
  return missingSubject(config.subjects, subjects);
}

const missingSubject = (have: readonly string[], want: readonly string[]): string | undefined => {
  const missing = want.find((s) => !have.includes(s));
  return missing === undefined ? undefined : `does not take ${missing}`;
};

/** Makes the durable, or changes it where it may be changed: its position stays. Read back. */
export async function ensureDurable(
  api: JetStreamApi,
  wish: DurableWish,
): Promise<Outcome<void, OpenRefusal>> {
  const config = {
    durable_name: wish.name,
    ack_policy: 'explicit',
    deliver_policy: 'all',
    filter_subject: wish.filter,
    ack_wait: wish.ackWaitMs * NS_PER_MS,
    max_deliver: -1,
    // What is put back for later counts as pending: a bound here would let such requests block.
    max_ack_pending: -1,
  } as unknown as Parameters<JetStreamApi['consumerCreate']>[1] & { durable_name: string };
  let made = await api.consumerCreate(wish.stream, config);
  if (made.kind === 'refused' && made.reason === 'conflict')
    made = await api.consumerUpdate(wish.stream, wish.name, config);
  // Without a leader that is answered as if all were well, or not at all.
  if (api.isClustered && made.kind !== 'refused') {
    const led = await ledDurable(api, wish.stream, wish.name);
    if (led.kind === 'refused' && led.reason === 'no-leader')
      return refused(led.reason, led.detail);
    if (led.kind === 'unknown') return led;
  }
  if (made.kind !== 'done') return translated(made, `${wish.stream} ${wish.name}`);
  const fault = durableFault(made.value, wish);
  if (fault !== undefined) return refused('stream-mismatch', `durable ${wish.name}: ${fault}`);
  const back = await api.consumerBringBack(made.value);
  return back.kind === 'done' ? done(undefined) : translated(back, `${wish.stream} ${wish.name}`);
}

function durableFault({ config, paused }: ConsumerInfo, wish: DurableWish): string | undefined {
  if (paused === true) return `paused until ${config.pause_until}: resume it at the broker`;
  const have: Record<string, unknown> = { ...config };
  const want = {
    ack_policy: 'explicit',
    filter_subject: wish.filter,
    ack_wait: wish.ackWaitMs * NS_PER_MS,
    max_ack_pending: -1,
  };
  for (const [key, value] of Object.entries(want))
    if (have[key] !== value) return `${key} is ${String(have[key])}, needs ${String(value)}`;
  return undefined;
}

/** An API answer in the words of the port. */
export function translated(o: NotDone<ApiRefusal>, what: string): NotDone<OpenRefusal> {
  if (o.kind === 'unknown') return o;
  if (o.reason === 'not-found') return refused('stream-missing', what);
  if (o.reason === 'permission-denied') return refused('permission-denied', `${what} ${o.detail}`);
  return refused('rejected', `${what}: ${o.detail}`);
}
