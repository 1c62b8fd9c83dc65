import { JetStreamApi, type Link, openLink } from '@plane3/link';
import { spaceNames } from '@plane3/protocol';
import { ScheduleWriter } from '@plane3/schedule-writer';
import { natsSessions } from '@plane3/schedule-writer/nats';
import { streamSpec, streamSpecs } from '@plane3/space';
import { eventually, type NatsCluster, startCluster } from '@plane3/testkit';
import { EndpointTimers } from '@plane3/timers';
import { afterEach, expect, test } from 'vitest';

const names = spaceNames('main');
const NODES = 3;
let cluster: NatsCluster;
const links: Link[] = [];
let writer: ScheduleWriter | undefined;

afterEach(async () => {
  await writer?.stop();
  for (const l of links) await l.close();
  await cluster.stop();
});

async function open(name: string): Promise<Link> {
  const servers = cluster.nodes.map((n) => n.url);
  const link = await openLink({ name, servers, transport: { kind: 'plain' } });
  links.push(link);
  return link;
}

const system = {
  clock: { wallMs: () => Date.now(), monotonicMs: () => performance.now() },
  timers: {
    after: (ms: number, f: () => void) => {
      const t = setTimeout(f, ms);
      return () => clearTimeout(t);
    },
  },
  random: Math.random,
};

/** As the broker stored them. */
async function firedOrder(api: JetStreamApi): Promise<string[]> {
  const ids: string[] = [];
  const filter = `${names.prefix}.ept.*.*.*.*.fire`;
  for (let from = 1; ;) {
    const m = await api.nextOf(names.streams.timers, filter, from);
    if (m.kind !== 'done' || m.value === undefined) return ids;
    ids.push(m.value.subject.split('.').at(-2) ?? '');
    from = m.value.seq + 1;
  }
}

test('S113 four schedules fire in due order on three replicas, one of them restarted', async () => {
  cluster = await startCluster();
  const link = await open('run');
  const api = new JetStreamApi(link);
  for (const role of ['timer-requests', 'timers', 'records', 'state'] as const) {
    const { config } = streamSpec(streamSpecs(names, { replicas: NODES }), role);
    const create = () => api.call(`STREAM.CREATE.${config.name}`, config);
    await eventually(async () => (await create()).kind === 'done');
  }
  writer = new ScheduleWriter(
    {
      ...system,
      sessions: natsSessions({ names, openSpace: () => open('w'), openVault: () => open('v') }),
    },
    { prefix: names.prefix, reconcile: { everyMs: 1_000, soonMs: 500 } },
  );
  writer.start();
  const o = { names, endpoint: 'flow', instanceId: 'a'.repeat(26), epoch: '1' };
  const timers = new EndpointTimers({ ...o, space: link, records: link });
  const heard: string[] = [];
  const listening = () => timers.onExpired((e) => void heard.push(e.timerId));
  await eventually(async () => (await listening()).kind === 'done');
  // What is overdue when the node is back would fire in any order: time for a busy machine.
  const nowMs = Date.now();
  for (const [id, inMs] of Object.entries({ d: 10_000, c: 9_000, b: 8_000, a: 7_000 }))
    await eventually(async () => (await timers.request(id, nowMs + inMs)).kind === 'done');
  // One whose answer was lost, or that the reconciler got to first, is not counted as `armed`.
  await eventually(() => {
    const counts = writer?.status().counts;
    return counts !== undefined && counts.armed + counts.alreadyArmed + counts.rearmed >= 4;
  });
  // Not the leader of the timers: an election takes seconds, and what is due then fires at once.
  const info = await api.streamInfo(names.streams.timers);
  const leader = info.kind === 'done' ? info.value.cluster?.leader : undefined;
  await cluster.nodes.find((_, i) => `n${i}` !== leader)?.restart();
  // The last is due after 10 s, an election takes up to 20, and a fire that is lost on its way comes again after 30.
  await eventually(() => new Set(heard).size >= 4, { timeoutMs: 90_000 });
  expect(await firedOrder(api)).toEqual(['a', 'b', 'c', 'd']);
  expect(heard).toHaveLength(4);
  await timers.close();
}, 180_000);
