import { goOnBehindLostEnd, type RepairProfile } from '@plane3/deliveryd';
import { Link } from '@plane3/link';
import { bucketStream } from '@plane3/protocol';
import type { JetStream, Kept } from '../broker/jetstream.ts';
import type { Shelf } from '../broker/shelf.ts';
import type { Chance } from '../host/chance.ts';
import { Process } from '../host/process.ts';
import { BOOT_MS, blackoutKindOf, NEAR_MS, UNSYNCED_MS_MAX } from './blackout-kinds.ts';
import type { BlackoutLedger, Left } from './blackout-ledger.ts';
import { failReads } from './failing-reads.ts';
import { killBroker } from './faults.ts';
import type { Inhabitant } from './person.ts';
import { BROKER_URL } from './stage.ts';
import type { Workload } from './workload.ts';
import { EPOCH_MS, type World } from './world.ts';

/** For so long senders may be back before a daemon is. */
const DAEMON_LATE_MS_MAX = 12_000;
const AIM_MS_MAX = 3_000;
const CLOCK_UNSET_MS_MAX = 30_000;

/**
 * The broker's machine loses power, once or twice. Each stream is left as it was at a moment
 * of its own, or whole.
 */
export function planBlackouts(world: World, ledger: BlackoutLedger, workload: Workload) {
  const plan = (n: number): void => {
    const part = `blackout ${n}`;
    const chance = world.chanceOf(part);
    if (!world.has(part) || (n > 1 && chance.often(0.6))) return;
    const disks = noteDisks(world, chance);
    const cut = (): void => {
      if (world.network.brokerIsDown) {
        world.later(100, cut);
        return;
      }
      ledger.isDisturbed = true;
      world.mark('blackout');
      endProcesses(world, chance, workload.people);
      const lose = (): void => {
        loseEnds(world, ledger, disks, chance);
        const clock = world.chanceOf(`clock at ${part}`);
        if (clock.often(0.4) && world.has(`clock at ${part}`)) bootBehind(world, disks, clock);
        const reads = world.chanceOf(`reads behind ${part}`);
        if (reads.often(0.2) && world.has(`reads behind ${part}`)) bootUnwell(world, disks, reads);
        world.later(0, () => workload.behindBlackout());
        if (world.hasMildBlackouts && world.has(`daemons behind ${part}`))
          hinderDaemons(world, world.chanceOf(`daemons behind ${part}`));
        if (n === 1) world.later(chance.next() * 6_000, () => plan(2));
      };
      killBroker(world, chance, lose, BOOT_MS);
    };
    const lag = world.chanceOf(`lag at ${part}`);
    if (lag.often(blackoutKindOf(world).lagShare) && world.has(`lag at ${part}`))
      holdFanOut(world, lag);
    if (world.hasMildBlackouts)
      world.later(UNSYNCED_MS_MAX - NEAR_MS, () => workload.stir(`around ${part}`, 5 * NEAR_MS));
    const early = world.chanceOf(`repair before ${part}`);
    if (early.often(0.2) && world.has(`repair before ${part}`))
      world.later((1 - early.next() ** 2) * UNSYNCED_MS_MAX, () => repairUnasked(world, early));
    const moment = world.chanceOf(`moment of ${part}`);
    const isAimed = moment.often(0.5) && world.has(`moment of ${part}`);
    world.later(UNSYNCED_MS_MAX, isAimed ? () => atNextRow(world, moment, cut) : cut);
  };
  world.later(world.chanceOf('blackouts').between(500, 12_000), () => plan(1));
}

/** The member store takes nothing until around the cut: joins and classes lie beyond fan-out's cursor then. */
function holdFanOut(world: World, chance: Chance): void {
  const { stream } = world
    .account('vault')
    .jetstream.streams.get(world.names.streams.inbox) as Kept;
  const setFull = (isFull: boolean) => (): void => {
    stream.isFull = isFull;
  };
  const { lagsFromMs, lagsOnMsMax } = blackoutKindOf(world);
  world.later(lagsFromMs(chance), setFull(true));
  world.later(UNSYNCED_MS_MAX + chance.next() * (AIM_MS_MAX + lagsOnMsMax), setFull(false));
}

/** Senders are back first, and what a daemon asks then is answered in any order. */
function hinderDaemons(world: World, chance: Chance): void {
  const { network } = world;
  for (const { process } of world.seats) {
    if (process === undefined || chance.often(0.3)) continue;
    network.refused.add(process);
    world.later(chance.next() * NEAR_MS, () => network.refused.delete(process));
  }
  if (chance.often(0.5)) return;
  network.slow = { oneIn: 1 + chance.below(8), maxMs: chance.next() * 500 };
  world.later(2 * NEAR_MS, () => {
    network.slow = { oneIn: 0, maxMs: 0 };
  });
}

/** In the middle of a join, a leave or a change of class, if one comes soon. */
function atNextRow(world: World, chance: Chance, cut: () => void): void {
  let isDue = true;
  const once = (): void => {
    if (isDue) cut();
    isDue = false;
  };
  world.ambush(/^\$KV\.cotal_(members_|state_\w+\.class\.)/, () =>
    world.later(chance.next() ** 2 * 4, once),
  );
  world.later(AIM_MS_MAX, once);
}

interface Disk {
  readonly jetstream: JetStream;
  readonly shelf: Shelf;
  /** `undefined`: it has everything. */
  synced?: Left;
}

/** By stream; each is filled in at its own moment. */
function noteDisks(world: World, chance: Chance): Map<string, Disk> {
  const { streams, buckets } = world.names;
  const { members, channels, acl, state, lease, records } = buckets;
  const rows = [members, channels, acl, state, lease, records].map(bucketStream);
  const { lossShare, syncedAtMs } = blackoutKindOf(world);
  const disks = new Map<string, Disk>();
  const note = (name: string): void => {
    const disk = disks.get(name) as Disk;
    disk.synced = { messages: disk.shelf.all(), last: disk.shelf.last };
  };
  for (const [account, names] of [
    ['space', [streams.chat, streams.dlv, streams.dm, streams.timers, streams.timerRequests]],
    ['vault', [streams.inbox, streams.dead, ...rows]],
  ] as const)
    for (const name of names) {
      const { jetstream } = world.account(account);
      const shelf = jetstream.streams.get(name)?.stream.shelf as Shelf;
      disks.set(name, { jetstream, shelf });
      const [isLost, afterMs] = [chance.often(lossShare(name)), syncedAtMs(chance)];
      if (isLost && world.has(`${name} loses its end`)) world.later(afterMs, () => note(name));
    }
  if (
    chance.often(0.3) &&
    !world.hasMildBlackouts &&
    world.has('a copy outlives its post and its cursor')
  )
    world.later(chance.next() * UNSYNCED_MS_MAX, () =>
      world.ambush(/\.chat\.local\./, () => {
        note(streams.chat);
        world.ambush(/\.dinbox\._cursor\./, () => note(streams.inbox));
      }),
    );
  return disks;
}

function loseEnds(world: World, ledger: BlackoutLedger, disks: Map<string, Disk>, chance: Chance) {
  const left = (name: string): Left => {
    const { shelf, synced } = disks.get(name) as Disk;
    return synced ?? { messages: shelf.all(), last: shelf.last };
  };
  const { chat } = world.names.streams;
  const lostPosts =
    disks
      .get(chat)
      ?.shelf.all()
      .filter((m) => m.seq > left(chat).last) ?? [];
  ledger.blackout(left, lostPosts);
  if (lostPosts.length > 0) world.mark('posts lost their end');
  for (const [name, { jetstream, shelf, synced }] of disks) {
    if (synced === undefined) continue;
    world.note(world.brokerProcess, `${name} goes back from ${shelf.last} to ${synced.last}`);
    // Its index and its consumers have files of their own, which may be newer. Then lost sequences stay used.
    const disk = chance.often(0.2) ? { ...synced, last: shelf.last } : synced;
    // Schedules are armed anew from what is left, and no durable of direct messages is played beyond its stream's end.
    const { dm, timers } = world.names.streams;
    if (chance.often(0.5) || name === dm || name === timers) jetstream.goBack(name, disk);
    else shelf.goBack(disk);
    ledger.wentBack(name, disk);
  }
}

/** Its clock has no battery: it goes on behind what the disk has, as `cotal up` sees to (ADR 93), until it is set. */
function bootBehind(world: World, disks: Map<string, Disk>, chance: Chance): void {
  const times = [...disks.values()].flatMap(({ shelf }) => shelf.all().map((m) => m.ms));
  const bootMs = Math.max(EPOCH_MS, ...times) + BOOT_MS;
  world.stepBrokerClock(bootMs - EPOCH_MS - world.agenda.nowMs);
  world.mark('booted with a clock that is behind');
  world.later(chance.next() * CLOCK_UNSET_MS_MAX, () => world.stepBrokerClock(0));
}

/** Its disk fails reads just while a daemon finds out what the cut has taken. */
function bootUnwell(world: World, disks: Map<string, Disk>, chance: Chance): void {
  const struck = [...disks]
    .filter(([name]) => chance.often(name === world.names.streams.chat ? 0.7 : 0.15))
    .flatMap(([name, { jetstream }]) => jetstream.streams.get(name) ?? []);
  world.later(chance.next() ** 2 * NEAR_MS, () => failReads(world, chance, struck));
}

/** Whoever runs on that machine. A member that knows the wire alone asks again for what it wants only at its start. */
function endProcesses(world: World, chance: Chance, people: readonly Inhabitant[]): void {
  const lateMs = chance.often(0.5) ? BOOT_MS + chance.next() * DAEMON_LATE_MS_MAX : 0;
  const { sameMachineShare, membersAwayMsMax } = blackoutKindOf(world);
  const areThere = chance.often(sameMachineShare);
  for (const seat of world.seats) if (areThere) seat.blackout(lateMs);
  for (const person of people) {
    if (
      person.process?.isAlive !== true ||
      (person.outlivesBroker && chance.often(1 - sameMachineShare))
    )
      continue;
    person.process.kill();
    world.later(chance.between(BOOT_MS, membersAwayMsMax), () => {
      if (person.process?.isAlive !== true) person.start();
    });
  }
}

/** Stands for the repair of an earlier cut: what it counts as left is not on the disk yet (ADR 94). */
function repairUnasked(world: World, chance: Chance): void {
  world.ledger.areSequencesReused = true;
  for (const seat of world.seats) if (chance.often(0.7)) seat.stop('stopped');
  const process = new Process('cotal up');
  world.within(process, async () => {
    await repair(world).catch(() => {});
    process.kill();
  });
}

const repairing = new WeakMap<World, Process>();

/** What `cotal up` does for a daemon that has refused with `end-lost`: one at a time, but perhaps for the same loss again. */
export async function repair(world: World): Promise<void> {
  if (repairing.get(world)?.isAlive === true) return;
  repairing.set(world, world.agenda.current);
  world.mark('repair asked for');
  // Perhaps for nothing then (ADR 92; seed 100460189). What is owed has to arrive all the same.
  if (!world.hasBlackouts && world.ledger.entries.wasClockSetBack)
    world.ledger.areSequencesReused = true;
  const links: Link[] = [];
  const get = async (name: RepairProfile): Promise<Link> => {
    const credentials = (): Uint8Array => world.stage.repairers[name].creds;
    const transport = { kind: 'plain' } as const;
    const link = await Link.open({ name, servers: [BROKER_URL], transport, credentials });
    links.push(link);
    return link;
  };
  const repaired = await goOnBehindLostEnd({ names: world.names, get });
  if (repaired.kind === 'done') world.mark('went on behind a lost end');
  await Promise.all(links.map((link) => link.close()));
}
