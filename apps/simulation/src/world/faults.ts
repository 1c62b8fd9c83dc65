import {
  bucketStream,
  handOverDurable,
  handOverFilter,
  parseMemberSubject,
} from '@plane3/protocol';
import { epochNs } from '../broker/clock.ts';
import { Shelf } from '../broker/shelf.ts';
import { Filter } from '../broker/subjects.ts';
import { headerBlock } from '../broker/wire.ts';
import type { Chance } from '../host/chance.ts';
import type { Line } from '../host/network.ts';
import type { Process } from '../host/process.ts';
import { elect } from './elections.ts';
import { failReads } from './failing-reads.ts';
import { holdUpWrites, LATE } from './late-writes.ts';
import { LEASE_TTL_MS, RESTLESS_MS } from './stage.ts';
import type { World } from './world.ts';

/** Whom a fault strikes, if it is one that strikes somebody. */
interface Target {
  readonly seat: World['seats'][number] | undefined;
  readonly process: Process | undefined;
  readonly line: Line | undefined;
}

type Fault = (world: World, chance: Chance, target: Target) => void;

/** A daemon that has just spoken on `line`, and that line; else any. */
function targetOf(world: World, chance: Chance, line?: Line): Target {
  const { seats, network } = world;
  const speaker = seats.find((s) => line !== undefined && s.process === line.process);
  const seat = speaker ?? chance.pick(seats);
  return { seat, process: seat?.process, line: speaker ? line : chance.pick([...network.lines]) };
}

const CONFIRMATION = /^\$JS\.ACK\.DLV_|\.hand-ack\./;
/**
 * Messages behind which something is half done. A daemon is at such work for a few thousandths of a
 * run, so a fault at a random moment seldom meets it.
 */
const MOMENTS: readonly RegExp[] = [
  /\.dinbox\.[^_]/,
  /\.dinbox\._cursor\./,
  /\._fence\./,
  /\.(dlv|hand)\.[^_]/,
  CONFIRMATION,
  /\.(DELETE|PURGE)\.INBOX_/,
  /\.DELETE\.DLV_/,
  /\.dead\.[^_]|\.DELETE\.DEAD_|\.delivery\.dead-letter-/,
  /^\$KV\.cotal_members_/,
  /^\$KV\.cotal_state_/,
  /\.delivery\.(leave|hold|release)\.|\.settled\./,
];
/** From that message to the fault at most: some round trips. */
const AMBUSH_MS = 4;

/** A replica stays as the stream is now, for up to `longestMs`, and answers some of the batched reads. */
function holdReplica(world: World, chance: Chance, stream: string, longestMs: number): void {
  const kept = world.account('vault').jetstream.streams.get(stream);
  if (kept === undefined) return;
  const then = new Shelf(0);
  then.restore(kept.stream.shelf.all(), kept.stream.shelf.last);
  const share = chance.next();
  kept.replica = () => (chance.often(share) ? then : undefined);
  world.later(chance.next() * longestMs, () => {
    kept.replica = undefined;
  });
}

/** The broker's process ends; another one reads its store. */
export function killBroker(
  world: World,
  chance: Chance,
  lose: () => void = () => {},
  downMsMin = 50,
): void {
  const { network, broker } = world;
  if (network.brokerIsDown) return;
  network.brokerIsDown = true;
  for (const line of [...network.lines]) line.cut();
  world.later(downMsMin + chance.next() * 3_000, () => {
    lose();
    broker.restart(() => chance.often(0.5));
    network.brokerIsDown = false;
  });
}

const FLOW_CONTROL = headerBlock('100 FlowControl Request', []);

/** An agent has the broker confirm copies of others. It guesses each ack's subject right. */
function forgeAcks(world: World, chance: Chance): void {
  if (world.network.brokerIsDown) return;
  const { prefix, streams } = world.names;
  const space = world.account('space');
  for (const copy of space.jetstream.streams.get(streams.dlv)?.stream.shelf.all() ?? []) {
    const member = parseMemberSubject(prefix, 'dlv', copy.subject);
    if (member === undefined || chance.often(0.5)) continue;
    const subject = `$JS.ACK.${streams.dlv}.${handOverDurable(member)}.1.${copy.seq}.1.${epochNs(copy)}.0`;
    space.send(subject, { subject, reply: '', headers: FLOW_CONTROL, body: Buffer.alloc(0) });
  }
  world.broker.flush();
}

/** What can go wrong around the daemon, by name. Everything ends by itself within seconds. */
const FAULTS: Readonly<Record<string, Fault>> = {
  'daemon killed': (_world, _chance, { process }) => process?.kill(),
  'daemon stopped': (_, chance, { seat }) => seat?.stop(chance.pick(['stopped', 'drained'])),
  'last words late': (world, chance, { process }) => {
    if (process === undefined) return;
    // Whoever comes after it has begun when they arrive.
    for (const line of world.network.lines)
      if (line.process === process) line.hold(1_000 + chance.next() * LEASE_TTL_MS);
    world.later(chance.next() * 300, () => process.kill());
  },
  'daemon stalled': (world, chance, { process }) => {
    if (process === undefined) return;
    process.stop();
    world.later(chance.next() * 2 * LEASE_TTL_MS, () => world.resume(process, chance));
  },
  'connection cut': (_world, _chance, { line }) => line?.cut(),
  // What it repeats on its next connection overtakes what it sent on this one.
  'old connection late': (_, chance, { line }) => line?.linger(500 + chance.next() * 6_000),
  [LATE]: (world, chance) => holdUpWrites(world, chance, MOMENTS),
  'answers late': (_, chance, { line }) => line?.hold(chance.next() * 7_000),
  partition: (world, chance, { process }) => {
    if (process === undefined) return;
    const { network } = world;
    network.refused.add(process);
    for (const line of [...network.lines]) if (line.process === process) line.cut();
    world.later(chance.next() * 2 * LEASE_TTL_MS, () => network.refused.delete(process));
  },
  'slow network': (world, chance) => {
    world.network.slow = { oneIn: 1 + chance.below(50), maxMs: chance.next() * 1_500 };
    world.later(chance.next() * 4_000, () => {
      world.network.slow = { oneIn: 0, maxMs: 0 };
    });
  },
  'broker killed': (world, chance) => killBroker(world, chance),
  'removals forgotten': (world, chance) =>
    killBroker(world, chance, () => {
      const { inbox, dead, dlv } = world.names.streams;
      for (const [account, name] of [
        ['vault', inbox],
        ['vault', dead],
        ['space', dlv],
      ] as const) {
        const shelf = world.account(account).jetstream.streams.get(name)?.stream.shelf;
        const share = world.isClustered || chance.often(0.3) ? 0 : chance.next() ** 2;
        for (const m of shelf?.forgetRemovals(() => chance.often(share)) ?? [])
          world.ledger.cameBack(name, m);
      }
    }),
  'power lost': (world, chance, { process }) => {
    // Of one of the two stores the disk has only what was there a moment ago.
    const store = chance.often(world.isClustered ? 0.5 : 0.7) ? 'inbox' : 'dlv';
    const lose = world.synced(store, chance.often(0.25));
    const cut = (): void =>
      killBroker(world, chance, () => {
        if (store === 'inbox' && world.isClustered && chance.often(0.7)) {
          // Its disk had more than the leader's.
          world.mark('a replica is ahead');
          holdReplica(world, chance, world.names.streams.inbox, 30_000);
        }
        lose();
        if (process === undefined || chance.often(0.5)) return;
        // Others are back first, and are given sequences that this one still knows.
        world.network.refused.add(process);
        world.later(chance.next() * 2_000, () => world.network.refused.delete(process));
      });
    const atConfirmation = (): void => world.ambush(CONFIRMATION, () => world.later(1, cut));
    world.later(chance.next() * 3_000, chance.often(0.5) ? cut : atConfirmation);
  },
  'bucket put back': (world, chance) => {
    const bucket = chance.pick(['acl', 'channels', 'presence', 'state', 'members'] as const);
    world.putBack(bucket);
    // The daemon says that it has to be restarted, and the operator does it.
    if (bucket === 'members')
      world.later(chance.next() * 2_000, () => {
        for (const seat of world.seats) seat.process?.kill();
      });
  },
  'consumer deleted': (world, chance) => {
    const { jetstream } = world.account('space');
    const { dlv, chat } = world.names.streams;
    const kept = jetstream.streams.get(chance.often(0.7) ? dlv : chat);
    if (kept === undefined || kept.consumers.size === 0) return;
    const { name, config } = chance.pick([...kept.consumers.values()]);
    jetstream.removeConsumer(kept, name);
    if (config.durable_name !== undefined && chance.often(0.3)) jetstream.addConsumer(kept, config);
    world.broker.flush();
  },
  'hand-over stream made anew': (world, chance) => {
    const { jetstream } = world.account('space');
    const old = jetstream.streams.get(world.names.streams.dlv)?.stream;
    if (old === undefined) return;
    jetstream.removeStream(old.name);
    // As `cotal up` makes it, or by hand: then its sequences come a second time.
    const last = chance.often(0.5) ? old.shelf.last : 0;
    jetstream.add(old.config).stream.shelf.restore([], last);
    world.ledger.wentBack(old.name, { messages: [], last });
    world.broker.flush();
  },
  // By hand, and nobody tells the daemon: to a pull that looks like no mail.
  'copies vanish': (world, chance) => {
    const { prefix, streams } = world.names;
    const purge = (): void => {
      const shelf = world.account('space').jetstream.streams.get(streams.dlv)?.stream.shelf;
      if (!world.network.brokerIsDown)
        shelf?.purge(new Filter([handOverFilter(prefix)]), Number.POSITIVE_INFINITY);
    };
    const everyMs = chance.between(20, 500);
    for (let ms = chance.next() * 3_000; ms >= 0; ms -= everyMs) world.later(ms, purge);
  },
  'answers twice': (world, chance) => {
    const accounts = [world.account('space'), world.account('vault')];
    for (const a of accounts) a.repeatsOneIn = 1 + chance.below(10);
    world.later(chance.next() * 4_000, () => {
      for (const a of accounts) a.repeatsOneIn = 0;
    });
  },
  'clock jumped': (world, chance, { process }) => {
    world.doDatesHold = false;
    if (process !== undefined) process.wallSkewMs = chance.between(-3_000, 3_000);
  },
  "broker's clock stepped": (world, chance) =>
    world.stepBrokerClock(chance.between(-10_000, 10_000)),
  'credentials torn': (world, chance, { line }) => {
    const left = chance.next();
    world.torn = (bytes) => bytes.subarray(0, Math.floor(bytes.length * left));
    line?.cut();
    world.later(chance.next() * 1_500, () => {
      world.torn = undefined;
    });
  },
  'answers lost': (world, chance) => {
    const account = world.account(chance.pick(['space', 'vault'] as const));
    account.forgetsOneIn = 1 + chance.below(6);
    world.later(chance.next() * 6_000, () => {
      account.forgetsOneIn = 0;
    });
  },
  'requests lost': (world, chance) => {
    const account = world.account(chance.pick(['space', 'vault', 'vault'] as const));
    const how = chance.pick(['silently', 'unheard', 'refused'] as const);
    account.drops = { oneIn: 1 + chance.below(8), how };
    world.later(chance.next() * 6_000, () => {
      account.drops = { oneIn: 0, how };
    });
  },
  'messages lost': (world, chance) => {
    const account = world.account(chance.pick(['space', 'vault'] as const));
    account.losesOneIn = 1 + chance.below(6);
    world.later(chance.next() * 5_000, () => {
      account.losesOneIn = 0;
    });
  },
  'store full': (world, chance) => {
    const { streams, buckets } = world.names;
    const [account, name] = chance.pick([
      ['vault', streams.inbox],
      ['vault', streams.inbox],
      ['vault', streams.dead],
      ['vault', bucketStream(buckets.state)],
      ['vault', bucketStream(buckets.members)],
      ['vault', bucketStream(buckets.lease)],
      ['space', streams.dlv],
      ['space', streams.timers],
    ] as const);
    const stream = world.account(account).jetstream.streams.get(name)?.stream;
    if (stream === undefined) return;
    world.note(world.brokerProcess, `${name} is full`);
    stream.isFull = true;
    world.later(chance.next() * 8_000, () => {
      stream.isFull = false;
    });
  },
  'reads fail': (world, chance, { process }) => {
    const { jetstream } = world.account(chance.often(0.7) ? 'vault' : 'space');
    const struck = [...jetstream.streams.values()].filter(() => chance.often(0.3));
    failReads(world, chance, struck);
    if (chance.often(0.3)) process?.kill(); // a start reads most
  },
  election: elect,
  'replica lags': (world, chance) => {
    const { inbox, dead } = world.names.streams;
    if (!world.isClustered) return;
    world.mark('a replica is behind');
    holdReplica(world, chance, chance.often(0.8) ? inbox : dead, 10_000);
  },
  'channel stream trimmed': (world, chance, { process }) => {
    // Fan-out is seldom behind unless it was away.
    if (chance.often(0.5)) process?.kill();
    world.later(chance.next() * LEASE_TTL_MS, () => {
      const kept = world.account('space').jetstream.streams.get(world.names.streams.chat);
      kept?.stream.shelf.purge(new Filter([]), world.frontier() + 1 - chance.below(4));
    });
  },
  'acks forged': (world, chance, { process }) => {
    // What no daemon hears is judged by what the broker has kept of it.
    if (chance.often(0.5)) process?.kill();
    const everyMs = chance.between(50, 1_000);
    for (let ms = chance.next() * 12_000; ms >= 0; ms -= everyMs)
      world.later(ms, () => forgeAcks(world, chance));
  },
};

/** On a connection that stays, or of a dead daemon, whose successor has counted the store before (seed 100365498). */
export const HINDER_ANSWERS = [
  'answers late',
  'answers lost',
  'requests lost',
  'slow network',
  'last words late',
  'election',
];

/** Those that take nothing but posts out of a store, and leave the broker's clock alone. */
const BESIDE_BLACKOUTS = [
  'daemon killed',
  'daemon stopped',
  'daemon stalled',
  'connection cut',
  'partition',
  'broker killed',
  'store full',
  'answers lost',
  'requests lost',
  'messages lost',
  'consumer deleted',
  'clock jumped',
  'old connection late',
  'last words late',
  'answers late',
  'slow network',
  'answers twice',
  'acks forged',
  'credentials torn',
  'replica lags',
  'election',
  'channel stream trimmed',
];

/** Among the kinds of a run that is there for it, it counts so often. */
const LATE_WEIGHT = 20;
/** Behind a jump no date holds, and so no join or leave has to stand. */
const NOT_BESIDE_LATE = ['reads fail', 'clock jumped'];

/** Of the runs: those have few kinds of faults, and so often that they overlap. */
const DENSE_SHARE = 0.3;

/**
 * Plans all misfortune of a run: some kinds of faults, at random moments or at the next of
 * {@link MOMENTS}. A run with few kinds
 * reaches what one with all of them drowns.
 */
export function planFaults(world: World): void {
  const chance = world.chanceOf('faults');
  const isDense = world.chanceOf('density').often(DENSE_SHARE);
  const drawn = (world.hasBlackouts ? BESIDE_BLACKOUTS : Object.keys(FAULTS)).filter(() =>
    chance.often(isDense ? 0.14 : 0.35),
  );
  // A first write that is late fits over a row that the broker cannot read: a known limit (seed 100863343).
  const kinds = world.hasLateWrites
    ? [
        ...drawn.filter((k) => !NOT_BESIDE_LATE.includes(k)),
        ...Array<string>(LATE_WEIGHT).fill(LATE),
      ]
    : drawn.filter((k) => k !== LATE || !drawn.includes('reads fail'));
  const everyMs = isDense ? chance.between(700, 3_000) : chance.between(1_500, 12_000);
  if (kinds.length === 0) return;
  let atMs = 0;
  for (let n = 1; ; n++) {
    atMs += chance.next() * 2 * everyMs;
    if (atMs >= RESTLESS_MS) return;
    const kind = chance.pick(kinds);
    const part = `fault ${n}`;
    if (!world.has(part)) continue;
    const own = world.chanceOf(part);
    const strike = (line?: Line): void => {
      world.mark(kind);
      world.ledger.isDisturbed = true;
      if (HINDER_ANSWERS.includes(kind)) world.ledger.losses.answersHindered();
      FAULTS[kind]?.(world, own, targetOf(world, own, line));
    };
    const lieInWait = (): void =>
      world.ambush(own.pick(MOMENTS), (line) => {
        if (world.agenda.nowMs >= RESTLESS_MS) return;
        world.ledger.saw('fault in the middle of something');
        world.later(own.next() ** 2 * AMBUSH_MS, () => strike(line));
      });
    world.later(atMs, own.often(0.6) ? lieInWait : strike);
  }
}
