import type { ConsumerInfo } from '@nats-io/jetstream';
import { done, type Outcome } from '@plane3/protocol';
import type { ApiRefusal } from './api-codes.ts';

/** The cause of an answer that is no JSON. The broker sends no byte where it cannot write one. */
export const MALFORMED_ANSWER = 'malformed answer';
/** As many as a page of the broker's holds. */
const ASKED_AT_ONCE = 256;

export interface ConsumerPage {
  readonly consumers: readonly ConsumerInfo[];
  /** Names of those that no broker answered for. */
  readonly silent: readonly string[];
  /** Names of those whose settings the broker has taken and cannot write, as the zone `+24:00`. No honest client makes one. */
  readonly unreadable: readonly string[];
  /** How many places of the list it covers: those of all three. */
  readonly listed: number;
  readonly isLast: boolean;
}

interface Api {
  call<T>(operation: string, payload?: unknown): Promise<Outcome<T, ApiRefusal>>;
  consumerInfo(stream: string, name: string): Promise<Outcome<ConsumerInfo, ApiRefusal>>;
}
type Listed<T> = { total: number; consumers: T[] | null; missing?: string[] };

const isMalformed = (o: Outcome<unknown>): boolean =>
  o.kind === 'unknown' && o.cause === MALFORMED_ANSWER;

export async function consumerPageOf(
  api: Api,
  stream: string,
  offset: number,
): Promise<Outcome<ConsumerPage, ApiRefusal>> {
  const o = await api.call<Listed<ConsumerInfo>>(`CONSUMER.LIST.${stream}`, { offset });
  if (o.kind !== 'done') return isMalformed(o) ? oneByOne(api, stream, offset) : o;
  const consumers = o.value.consumers ?? [];
  const silent = o.value.missing ?? [];
  const listed = consumers.length + silent.length;
  const isLast = listed === 0 || offset + listed >= o.value.total;
  return done({ consumers, silent, unreadable: [], listed, isLast });
}

/** One unreadable consumer spoils its whole page. The names come in the same order. */
async function oneByOne(
  api: Api,
  stream: string,
  offset: number,
): Promise<Outcome<ConsumerPage, ApiRefusal>> {
  const o = await api.call<Listed<string>>(`CONSUMER.NAMES.${stream}`, { offset });
  if (o.kind !== 'done') return o;
  const names = (o.value.consumers ?? []).slice(0, ASKED_AT_ONCE);
  const consumers: ConsumerInfo[] = [];
  const silent: string[] = [];
  const unreadable: string[] = [];
  const ask = async (name: string): Promise<void> => {
    const info = await api.consumerInfo(stream, name);
    if (info.kind === 'done') consumers.push(info.value);
    else if (isMalformed(info)) unreadable.push(name);
    else if (info.kind === 'unknown' || info.reason !== 'not-found') silent.push(name);
  };
  await Promise.all(names.map(ask));
  const listed = consumers.length + silent.length + unreadable.length;
  const isLast = names.length === 0 || offset + names.length >= o.value.total;
  return done({ consumers, silent, unreadable, listed, isLast });
}
