// For tests in which a power cut takes the ends of some streams.
import { setTimeout as sleep } from 'node:timers/promises';
import { goOnBehindLostEnd } from '@plane3/deliveryd';
import { JetStreamApi } from '@plane3/link';
import { isPlane3Error } from '@plane3/protocol';
import { eventually } from '@plane3/testkit';
import { expect, onTestFinished } from 'vitest';
import { YOUNGER_BY_MS_MIN } from '../src/lost-places.ts';
import type { ForeignAgent } from './foreign-agent.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { must, NAMES, World } from './world.ts';

export async function scene(
  flags: Parameters<World['daemon']>[0] = {},
  name = 'mia',
  atEnd = onTestFinished,
) {
  const world = await World.start({ leaseTtlMs: 120_000 });
  atEnd(() => world.stop());
  const daemon = await world.daemon(flags);
  const mia = await world.agent(name);
  const poster = await world.foreign(await world.agent('poster'));
  const post = async (...texts: string[]): Promise<void> => {
    for (const text of texts) await eventually(() => poster.post('team', text));
  };
  return { world, daemon, mia, post };
}

/** A machine takes longer to start than a broker. */
export const reboot = (cutPower: () => Promise<void>) =>
  Promise.all([cutPower(), sleep(YOUNGER_BY_MS_MIN + 100)]);

/** As `cotal up` does it: one repair has to be enough. */
export const up = (world: World, flags: Parameters<World['daemon']>[0] = {}) =>
  world.daemon(flags).catch(async (e: unknown) => {
    if (!isPlane3Error(e) || e.code !== 'end-lost') throw e;
    must(await goOnBehindLostEnd(world.links));
    return world.daemon(flags);
  });

export function keepAway({ relay }: RunningDaemon): void {
  relay.refuse(true);
  relay.cut();
}

export async function untilNewTerm(daemon: RunningDaemon): Promise<void> {
  const terms = () => daemon.logged('daemon.ready');
  const before = terms();
  daemon.relay.refuse(false);
  await eventually(() => terms() > before);
}

/** Confirms whatever comes, until that has. Answers the texts. */
export async function readUntil(member: ForeignAgent, last: string): Promise<string[]> {
  const texts: string[] = [];
  await eventually(async () => {
    for (const frame of await member.pull(64, 250)) {
      texts.push(frame.text);
      await frame.ack();
    }
    return texts.includes(last);
  });
  return texts;
}

/** A member has confirmed a post, and its entry has left the store. Later copies stay out for long. */
export async function behindOnePost() {
  const { world, daemon, mia, post } = await scene({ ackWaitMs: 60_000, detachGraceMs: 60_000 });
  await world.joinAs(mia, 'team');
  const member = await world.foreign(mia);
  await post('kept');
  await readUntil(member, 'kept');
  await expect.poll(() => world.footprint()).toMatchObject({ entries: 0 });
  return { world, daemon, mia, member, post };
}

/** Every post that the channel stream has now. */
export async function evictAll(world: World): Promise<void> {
  const { chat } = NAMES.streams;
  const api = new JetStreamApi(await world.links.get('provisioner'));
  const { config } = must(await api.streamInfo(chat));
  must(await api.call(`STREAM.UPDATE.${chat}`, { ...config, max_age: 2e8, duplicate_window: 1e8 }));
  await eventually(async () => must(await api.streamInfo(chat)).state.messages === 0);
  must(await api.call(`STREAM.UPDATE.${chat}`, config));
}
