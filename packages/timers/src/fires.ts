import { headerOf, JetStreamApi, type Link, leaveIfCutOff, type Msg, Puller } from '@plane3/link';
import {
  type AckSubject,
  done,
  fireDurable,
  type Outcome,
  refused,
  type SpaceNames,
  TIMER_AGE_MS_MAX,
} from '@plane3/protocol';
import type { Checkpoints } from './checkpoint.ts';
import { judgeFire, timerOf } from './judge-fire.ts';
import type { Expiry, FireFacts, IgnoredFire, Owner } from './model.ts';

/** Expiries that are handled at the same time. */
const AT_ONCE_MAX = 64;
const PULL_WAIT_MS = 5_000;
/** A fire whose handler runs longer is told to the broker as being worked on. */
const ACK_WAIT_MS = 30_000;
/** After a fault: of the broker, of the connection, the first one of a handler. */
const RETRY_MS = 1_000;
/**
 * The broker hands out what is repeated before anything new: expiries that keep failing come more and
 * more rarely, or the others would never be heard.
 */
const FAILED_RETRY_MS_MAX = 600_000;
/**
 * The durable of an instance that never comes back ends by itself, but not before the fires that it
 * has acknowledged: its successor would hear them all once more.
 */
const ABANDONED_AFTER_MS = TIMER_AGE_MS_MAX;
const FORGOTTEN_AFTER_MS = 1_000;
const NS_PER_MS = 1_000_000;

const encoder = new TextEncoder();
const ACK = encoder.encode('+ACK');
const PROGRESS = encoder.encode('+WPI');
const nak = (delayMs: number): Uint8Array =>
  encoder.encode(`-NAK ${JSON.stringify({ delay: Math.ceil(delayMs) * NS_PER_MS })}`);

/** Since the loop began. */
export interface FireCounts {
  readonly expired: number;
  readonly again: number;
  readonly handlerFailed: number;
  readonly ignored: Readonly<Record<IgnoredFire, number>>;
}

interface UnderWay {
  readonly storedNs: string;
  brokerRun: string;
  /** Its last delivery: a durable that was made anew takes no NAK for one of its predecessor. */
  message: Msg;
  /** Until it is known whether the handler is called. */
  readonly settled: Promise<unknown>;
}

export interface FireLoopParts {
  readonly names: SpaceNames;
  readonly owner: Owner;
  readonly space: Link;
  readonly checkpoints: Checkpoints;
  readonly onExpired: (e: Expiry) => Promise<void> | void;
}

/**
 * Behind the last loop of an instance: its durable goes a moment later, and with it the place in the fires. The broker
 * ends it as one that nobody uses: to delete it is no right of an instance.
 */
export async function forgetFires(
  space: Link,
  names: SpaceNames,
  instanceId: string,
): Promise<void> {
  await new JetStreamApi(space).consumerUpdate(names.streams.timers, fireDurable(instanceId), {
    inactive_threshold: FORGOTTEN_AFTER_MS * NS_PER_MS,
  });
}

/**
 * Pulls the fires of one instance from its own durable. A fire is acknowledged when its handler has
 * returned, or when there is nothing to handle; whatever fails in between brings it again.
 */
export class FireLoop {
  readonly #p: FireLoopParts;
  /** By sequence. A broker that has lost its end gives that to another fire (ADR 89). */
  readonly #underWay = new Map<number, UnderWay>();
  /** How often the handler failed, by fire: what was handed over in an outage is no failure of its. */
  readonly #failures = new Map<number, number>();
  readonly #counts = {
    expired: 0,
    again: 0,
    handlerFailed: 0,
    ignored: { forged: 0, stale: 0, settled: 0, duplicate: 0, 'no-checkpoint': 0 },
  };
  #puller: Puller | undefined;
  #closed = false;
  #wake: () => void = () => {};
  #running: Promise<void> = Promise.resolve();

  constructor(parts: FireLoopParts) {
    this.#p = parts;
  }

  counts(): FireCounts {
    return { ...this.#counts, ignored: { ...this.#counts.ignored } };
  }

  /** Answers when the durable is there and fires are pulled; afterwards it keeps trying by itself. */
  async start(): Promise<Outcome<void, string>> {
    if (this.#closed) return done(undefined);
    const { space, names, owner } = this.#p;
    const made = await this.#ensureDurable('durableCreate');
    leaveIfCutOff(space, made);
    if (made.kind !== 'done') return made;
    const consumer = fireDurable(owner.instanceId);
    const opened = await Puller.open(space, { stream: names.streams.timers, consumer });
    if (opened.kind !== 'done') return opened;
    this.#puller = opened.value;
    if (this.#closed) opened.value.close();
    else this.#running = this.#run(opened.value);
    return made;
  }

  /**
   * No handler is called afterwards: an expiry that is being written gets its call before, for another instance would never
   * hear of it, and other fires go back. A call that is under way is finished by the caller, or repeated for its successor.
   */
  async close(): Promise<void> {
    this.#closed = true;
    await this.#puller?.drain();
    this.#wake();
    await Promise.all([this.#running, ...[...this.#underWay.values()].map((f) => f.settled)]);
    await new Promise((ok) => setImmediate(ok)); // those that have returned are answered for
  }

  /** `durableCreate` waits out an election, and nothing is pulled meanwhile: not for who asks again anyway. */
  async #ensureDurable(create: 'durableCreate' | 'consumerCreate'): Promise<Outcome<void, string>> {
    const { space, names, owner } = this.#p;
    const api = new JetStreamApi(space);
    const stream = names.streams.timers;
    const durable_name = fireDurable(owner.instanceId);
    const config = {
      durable_name,
      filter_subject: `${owner.prefix}.ept.${owner.endpoint}.${owner.instanceId}.*.*.fire`,
      ack_policy: 'explicit',
      ack_wait: ACK_WAIT_MS * NS_PER_MS,
      inactive_threshold: ABANDONED_AFTER_MS * NS_PER_MS,
      // What waits for its repetition counts; a thousand of them would keep all others back.
      max_ack_pending: -1,
    } as Parameters<JetStreamApi['consumerCreate']>[1];
    let made = await api[create](stream, config);
    // Of an earlier release, or forgotten a moment ago and not gone yet.
    if (made.kind === 'refused' && made.reason === 'conflict') {
      const there = await api.consumerInfo(stream, durable_name);
      if (there.kind !== 'done') return there;
      if (there.value.config.filter_subject !== config.filter_subject)
        return refused('conflict', 'another endpoint has this instance id');
      made = await api.consumerUpdate(stream, durable_name, config);
    }
    return made.kind === 'done' ? done(undefined) : made;
  }

  async #run(puller: Puller): Promise<void> {
    while (!this.#closed) {
      const room = AT_ONCE_MAX - this.#underWay.size;
      if (room <= 0) {
        await this.#pause(RETRY_MS);
        continue;
      }
      const pulled = await puller.pull(room, PULL_WAIT_MS, (m, from) => this.#take(m, from));
      if (this.#closed) return;
      // Only here, before the pause: what a pull gets while its connection is left comes after ACK_WAIT_MS.
      leaveIfCutOff(this.#p.space, pulled);
      if (pulled.kind === 'done') continue;
      // The broker or the connection is gone, or the durable is; only the last needs an act.
      await this.#pause(RETRY_MS);
      if (!this.#closed && this.#p.space.connected) await this.#ensureDurable('consumerCreate');
    }
  }

  #take(m: Msg, { seq, storedNs }: AckSubject): void {
    const { space } = this.#p;
    const known = this.#underWay.get(seq);
    // Still being handled: the broker lost patience, or its news that it is worked on.
    if (known?.storedNs === storedNs) {
      known.brokerRun = space.brokerRun;
      known.message = m;
      return;
    }
    const settled = this.#settle(m, seq).catch(() => nak(RETRY_MS));
    const fire = { storedNs, brokerRun: space.brokerRun, message: m, settled };
    this.#underWay.set(seq, fire);
    const hasItsPlace = (): boolean => this.#underWay.get(seq) === fire;
    // Else another loop may have another fire in its place.
    const isCertain = (): boolean => hasItsPlace() && fire.brokerRun === space.brokerRun;
    const progress = setInterval(
      () => isCertain() && this.#answer(fire.message, PROGRESS),
      ACK_WAIT_MS / 3,
    ).unref(); // a close waits for no handler
    void settled
      .then((next) => (next instanceof Uint8Array ? next : this.#call(next, seq)))
      .then((answer) => {
        clearInterval(progress);
        if (!hasItsPlace()) return;
        this.#answer(fire.message, isCertain() ? answer : nak(0));
        this.#underWay.delete(seq);
        if (answer === ACK) this.#failures.delete(seq);
        this.#wake();
      });
  }

  /** Answers what the handler is called with, or else what the broker is told. */
  async #settle(m: Msg, seq: number): Promise<Expiry | Uint8Array> {
    if (this.#closed) return nak(0);
    const { owner, checkpoints } = this.#p;
    const { subject, data: body } = m;
    const facts: FireFacts = { subject, header: headerOf(m), body, seq, nowMs: Date.now() };
    const timer = timerOf(owner, facts);
    if (timer === undefined) return this.#ignore('forged');
    const seen = await checkpoints.read(timer.timerId);
    if (this.#closed) return nak(0);
    if (seen.kind !== 'done') return nak(RETRY_MS);
    const verdict = judgeFire(facts, timer, seen.value?.status);
    if (verdict.kind === 'ignore') return this.#ignore(verdict.why);
    if (verdict.kind === 'early') return nak(verdict.waitMs);
    if (verdict.kind === 'expire' && seen.value !== undefined) {
      const by = { expiredBy: seq, expiredIn: timer.generation };
      const expired = { ...seen.value.status, state: 'expired' as const, ...by };
      const written = await checkpoints.write(timer.timerId, expired, seen.value.revision);
      // Somebody was quicker, or nobody knows, or there is no room: the next look tells.
      const isLost = written.kind === 'refused' && written.reason === 'conflict';
      if (written.kind !== 'done') return nak(isLost ? 0 : RETRY_MS);
    }
    const again = verdict.kind === 'again';
    this.#counts[again ? 'again' : 'expired']++;
    return { ...timer, again };
  }

  async #call(expiry: Expiry, seq: number): Promise<Uint8Array> {
    try {
      await this.#p.onExpired(expiry);
      return ACK;
    } catch {
      this.#counts.handlerFailed++;
      const before = this.#failures.get(seq) ?? 0;
      this.#failures.set(seq, before + 1);
      return nak(Math.min(RETRY_MS * 2 ** before, FAILED_RETRY_MS_MAX));
    }
  }

  #ignore(why: IgnoredFire): Uint8Array {
    this.#counts.ignored[why]++;
    return ACK;
  }

  #answer(m: Msg, body: Uint8Array): void {
    try {
      if (m.reply !== undefined) this.#p.space.publish(m.reply, body);
    } catch {
      // Disconnected: it comes again, and the checkpoint tells what had been done.
    }
  }

  /** Until something was handled, at most so long. */
  async #pause(ms: number): Promise<void> {
    await new Promise<void>((ok) => {
      const timer = setTimeout(ok, ms);
      this.#wake = () => {
        clearTimeout(timer);
        ok();
      };
    });
  }
}
