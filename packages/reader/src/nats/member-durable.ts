import { type ConsumerInfo, isAllZeros, type JetStreamApi } from '@plane3/link';
import {
  done,
  handOverDurable,
  handOverDurableConfig,
  type LifecycleKey,
  type Outcome,
  parseLifecycle,
  refused,
  type SpaceNames,
  unknown,
} from '@plane3/protocol';
import type { FloorSeen, StoreRefusal } from '../ports.ts';
import { corrected, differenceOf } from './durable-config.ts';
import { inOurWords } from './refusals.ts';

interface Options {
  readonly api: JetStreamApi;
  readonly names: SpaceNames;
  readonly ackWaitMs: number;
  /** Of the hand-over stream. */
  readonly isReplicated: () => boolean;
  /** Takes that stream as far as a durable has been (ADR 55); `false`: not in time. */
  readonly proveEndAnew: () => Promise<boolean>;
}

/** A member's durable on the hand-over stream: how far it is confirmed, and that it is as it should be. */
export class MemberDurable {
  readonly #o: Options;
  readonly #stream: string;

  constructor(o: Options) {
    this.#o = o;
    this.#stream = o.names.streams.dlv;
  }

  async floorOf(member: LifecycleKey): Promise<Outcome<FloorSeen | undefined, StoreRefusal>> {
    const lifecycle = parseLifecycle(member);
    if (lifecycle === undefined) return refused('rejected', 'not a lifecycle');
    const o = await this.#o.api.consumerInfo(this.#stream, handOverDurable(lifecycle));
    if (o.kind === 'refused' && o.reason === 'not-found') return done(undefined);
    if (o.kind !== 'done') return inOurWords(o);
    if (this.#o.isReplicated() && isAllZeros(o.value)) return unknown('not told by its leader');
    const {
      config,
      ack_floor,
      delivered,
      num_ack_pending: unanswered,
      num_pending: unpulled,
      num_waiting: waitingPulls,
    } = o.value;
    // A durable that began elsewhere has a floor that nobody acked.
    const proves = config.deliver_policy === 'all' && config.ack_policy === 'explicit';
    const [floor, givenThrough] = [ack_floor.stream_seq, delivered.stream_seq];
    return done(proves ? { floor, givenThrough, unanswered, unpulled, waitingPulls } : undefined);
  }

  async ensure(
    member: LifecycleKey,
    beforeMade: () => Promise<boolean> = async () => true,
  ): Promise<Outcome<'present' | 'made' | 'repaired', StoreRefusal>> {
    const lifecycle = parseLifecycle(member);
    if (lifecycle === undefined) return refused('rejected', 'not a lifecycle');
    const name = handOverDurable(lifecycle);
    const { names, ackWaitMs } = this.#o;
    const wanted = handOverDurableConfig(names, lifecycle, ackWaitMs, this.#o.isReplicated());
    const found = await this.#o.api.consumerInfo(this.#stream, name);
    if (found.kind === 'done') {
      const wrong = differenceOf(found.value, wanted);
      if (wrong === undefined) return this.#bringBack(found.value, beforeMade);
      if (!wrong.changeable) return refused('rejected', `${name}: ${wrong.texts.join('; ')}`);
      const config = corrected(found.value, wanted);
      const o = await this.#o.api.consumerUpdate(this.#stream, name, config);
      return o.kind === 'done' ? done('repaired') : inOurWords(o);
    }
    if (found.kind !== 'refused' || found.reason !== 'not-found') return inOurWords(found);
    if (!(await beforeMade())) return unknown('not to be made yet');
    const o = await this.#o.api.consumerCreate(this.#stream, wanted);
    return o.kind === 'done' ? done('made') : inOurWords(o);
  }

  /** One that was moved less far has passed copies over, which are handed over anew at their age. */
  async #bringBack(
    durable: ConsumerInfo,
    before: () => Promise<boolean>,
  ): Promise<Outcome<'present' | 'repaired', StoreRefusal>> {
    const beyond = await this.#o.api.consumerIsBeyondEnd(durable);
    if (beyond.kind !== 'done') return inOurWords(beyond);
    if (!beyond.value) return done('present');
    // Where a power cut has left one, it tells how far the stream must be taken.
    if (durable.delivered.consumer_seq > 0 && !(await this.#o.proveEndAnew()))
      return unknown('beyond the end');
    // What is beyond it still was moved there.
    const back = await this.#o.api.consumerBringBack(durable, before);
    return back.kind === 'done' ? done('repaired') : inOurWords(back);
  }
}
