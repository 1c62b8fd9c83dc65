import type { ConsumerConfig, ConsumerInfo } from '@plane3/link';
import type { DurableConfig } from '@plane3/protocol';

const NS_PER_MS = 1_000_000;

/** What the broker may change while the durable keeps its position. */
const CHANGEABLE = ['ack_wait', 'max_deliver', 'max_ack_pending'] as const;
const CHECKED = ['filter_subject', 'ack_policy', 'deliver_policy', ...CHANGEABLE] as const;
type Checked = (typeof CHECKED)[number];

export interface Difference {
  /** `<setting> <as it is>, wanted <as it should be>`. */
  readonly texts: readonly string[];
  /** Whether it can be made right without losing its position. */
  readonly changeable: boolean;
}

/** `undefined`: it is as it should be. */
export function differenceOf(found: ConsumerInfo, wanted: DurableConfig): Difference | undefined {
  const wrong = CHECKED.filter((k) => found.config[k] !== wanted[k]);
  const texts = wrong.map(
    (k) => `${k} ${textOf(k, found.config[k])}, wanted ${textOf(k, wanted[k])}`,
  );
  if (found.config.headers_only === true) texts.push('headers_only true, wanted false');
  // An update leaves a pause as it is, and the daemon has no right to end one.
  const isPaused = found.paused === true;
  if (isPaused) texts.push(`paused until ${found.config.pause_until}, wanted running`);
  if (texts.length === 0) return undefined;
  return {
    texts,
    changeable: !isPaused && wrong.every((k) => (CHANGEABLE as readonly string[]).includes(k)),
  };
}

/** The found settings with the changeable ones as they are wanted. */
export function corrected(found: ConsumerInfo, wanted: DurableConfig): ConsumerConfig {
  const { ack_wait, max_deliver, max_ack_pending } = wanted;
  return { ...found.config, ack_wait, max_deliver, max_ack_pending, headers_only: false };
}

const textOf = (key: Checked, value: unknown): string =>
  key === 'ack_wait' && typeof value === 'number' ? `${value / NS_PER_MS} ms` : String(value);
