import { setTimeout as sleep } from 'node:timers/promises';
import { JetStreamApi } from '@plane3/link';
import { historyDurable, principalId, type SpaceNames } from '@plane3/protocol';
import type { AdminLinks, Agent } from '@plane3/space/nats';
import type { Replay } from './facts.ts';

/** A read gives each post once. With this much more than all posts it goes round in a circle. */
const BEYOND_POSTS = 1_000;
const WATCH_MS = 500;

/**
 * Agents whose history has given out more than the channel stream holds, and how fast it goes on. One pull
 * can keep that up for ever, so no count of what agents send shows it. What is not answered shows nobody.
 */
export async function replaysOf(
  names: SpaceNames,
  links: AdminLinks,
  living: readonly Agent[],
): Promise<Replay[]> {
  const { chat } = names.streams;
  const stream = await new JetStreamApi(await links.get('operator')).streamInfo(chat);
  if (stream.kind !== 'done') return [];
  const api = new JetStreamApi(await links.get('deprovisioner'));
  const look = async (): Promise<Map<string, number>> => {
    const given = new Map<string, number>();
    await api.consumerList(chat, (c) => given.set(c.name, c.delivered.consumer_seq));
    return given;
  };
  const fromMs = performance.now();
  const before = await look();
  const suspects = living
    .map(({ lifecycle }) => ({
      principal: principalId(lifecycle),
      name: historyDurable(lifecycle),
    }))
    .filter(({ name }) => (before.get(name) ?? 0) > stream.value.state.messages + BEYOND_POSTS);
  if (suspects.length === 0) return [];
  await sleep(WATCH_MS);
  const after = await look();
  const seconds = (performance.now() - fromMs) / 1_000;
  return suspects.map(({ principal, name }) => ({
    principal,
    postsPerS: ((after.get(name) ?? 0) - (before.get(name) ?? 0)) / seconds,
  }));
}
