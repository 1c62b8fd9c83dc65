// What agents have set going at their consumers. It goes on without them, so no count of what they send shows it.
import { setTimeout as sleep } from 'node:timers/promises';
import { JetStreamApi } from '@plane3/link';
import {
  directDurable,
  handOverDurable,
  historyDurable,
  principalId,
  roleDurable,
  type SpaceNames,
} from '@plane3/protocol';
import type { AdminLinks, Agent } from '@plane3/space/nats';
import type { Replay, WaitingPulls } from './facts.ts';

/** A read gives each post once. With this much more than all posts it goes round in a circle. */
const BEYOND_POSTS = 1_000;
const WATCH_MS = 500;

/** By the name of the consumer, which tells its stream too. */
type Listed = ReadonlyMap<string, { readonly given: number; readonly waiting: number }>;

/** `unread`: why a list lacks, and so may somebody. */
export async function askOfConsumers(
  { streams }: SpaceNames,
  links: AdminLinks,
  living: readonly Agent[],
): Promise<{ replays: Replay[]; waitingPulls: WaitingPulls[]; unread?: string }> {
  const api = new JetStreamApi(await links.get('deprovisioner'));
  const lacks: { unread?: string } = {};
  const list = async (...of: string[]): Promise<Listed> => {
    const listed = new Map<string, { given: number; waiting: number }>();
    const lists = await Promise.all(
      of.map((stream) =>
        api.consumerList(stream, (c) =>
          listed.set(c.name, { given: c.delivered.consumer_seq, waiting: c.num_waiting }),
        ),
      ),
    );
    for (const o of lists) if (o.kind === 'unknown') lacks.unread ??= o.cause;
    return listed;
  };
  const chat = await new JetStreamApi(await links.get('operator')).streamInfo(streams.chat);
  const fromMs = performance.now();
  const before = await list(streams.chat, streams.dm, streams.dlv, streams.task);
  const waitingPulls = waitingPullsOf(living, before);

  const postsMax = chat.kind === 'done' ? chat.value.state.messages + BEYOND_POSTS : Infinity;
  const given = (listed: Listed, a: Agent) => listed.get(historyDurable(a.lifecycle))?.given ?? 0;
  const circling = living.filter((a) => given(before, a) > postsMax);
  if (circling.length === 0) return { replays: [], waitingPulls, ...lacks };
  await sleep(WATCH_MS);
  const after = await list(streams.chat);
  const seconds = (performance.now() - fromMs) / 1_000;
  const replays = circling.map((a) => ({
    principal: principalId(a.lifecycle),
    postsPerS: (given(after, a) - given(before, a)) / seconds,
  }));
  return { replays, waitingPulls, ...lacks };
}

/** Each can have the broker send a thousand heartbeats a second anywhere (ADR 144). */
function waitingPullsOf(living: readonly Agent[], listed: Listed): WaitingPulls[] {
  const at = (...names: string[]) =>
    names.reduce((sum, name) => sum + (listed.get(name)?.waiting ?? 0), 0);
  const ofAgents = living.map(({ lifecycle: l }) => ({
    principal: principalId(l),
    count: at(directDurable(l), handOverDurable(l), historyDurable(l)),
  }));
  const ofRoles = [...Map.groupBy(living, (a) => a.row.role)].flatMap(([role, agents]) =>
    role === undefined ? [] : { role, agents: agents.length, count: at(roleDurable(role)) },
  );
  return [...ofAgents, ...ofRoles].filter(({ count }) => count > 0);
}
