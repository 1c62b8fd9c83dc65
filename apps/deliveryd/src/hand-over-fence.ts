import { type FenceMark, type FencePort, MARK_WAIT_MS_MAX } from '@plane3/lease';
import { NatsFence } from '@plane3/lease/nats';
import { JetStreamApi } from '@plane3/link';
import {
  done,
  handOverFenceSubject,
  inboxFenceSubject,
  type Outcome,
  refused,
} from '@plane3/protocol';
import { makeRoomForFence } from '@plane3/reader/nats';
import type { EngineParts } from './engine.ts';

const lastStoreFence = ({ names, shard }: EngineParts, inbox: JetStreamApi) =>
  inbox.lastOf(names.streams.inbox, inboxFenceSubject(names.prefix, shard.index));

/** Whether the last fence of the member store is ours, by the leader, at a moment after this call. */
export async function holdsStoreFence(p: EngineParts, inbox: JetStreamApi): Promise<Outcome<void>> {
  const last = await lastStoreFence(p, inbox);
  if (last.kind !== 'done') return last;
  return last.value?.seq === p.fence.inbox
    ? done(undefined)
    : refused('fence-lost', 'another fence');
}

/** Whether a later one is proved: not without an answer, nor where a power cut has taken ours. */
export async function isReplaced(p: EngineParts, inbox: JetStreamApi): Promise<boolean> {
  const last = await lastStoreFence(p, inbox);
  return last.kind === 'done' && (last.value?.seq ?? 0) > p.fence.inbox;
}

type FenceParts = Pick<EngineParts, 'names' | 'connections' | 'shard'>;

/** Beyond the longest that the lease waits for a mark, so that the lease decides. */
const MARK_MS_MAX = MARK_WAIT_MS_MAX + 4_000;

const placeOf = ({ names, connections, shard }: FenceParts) => ({
  link: connections.space,
  stream: names.streams.dlv,
  subject: handOverFenceSubject(names.prefix, shard.index),
});

/** For the lease. Else junk that has filled the account would keep every daemon from starting, and only a daemon purges it (ADR 142). */
export function fenceThatMakesRoom(
  p: FenceParts & Pick<EngineParts, 'log'>,
  isTrusted: () => boolean,
): FencePort {
  const fence = new NatsFence({ ...placeOf(p), writeTimeoutMs: MARK_MS_MAX });
  const stream = { api: new JetStreamApi(p.connections.space), names: p.names };
  return {
    read: () => fence.read(),
    async write(mark, expectedSeq) {
      const o = await fence.write(mark, expectedSeq);
      if (o.kind !== 'refused' || o.reason !== 'store-full') return o;
      if (await makeRoomForFence(stream, p.shard.count, isTrusted))
        p.log.warn({ event: 'fence.room-made', component: 'fence' }, 'purged the hand-over stream');
      return fence.write(mark, expectedSeq); // another shard may have made it
    },
  };
}

/**
 * The fence of the hand-over stream lies in the account of the agents, and one of them can have the
 * broker store an acknowledgement on it. Then every hand-over is refused, as if a successor had put
 * its mark there. The two are told apart by the member store's fence, which no agent reaches and a
 * successor raises first. While that is ours, our mark is put again over whatever stands there, and the
 * hand-over goes on; anything else, also that nothing stands there, is for the lease to find out.
 */
export class HandOverFence {
  readonly #port: () => NatsFence;
  readonly #mark: FenceMark;
  readonly #mayWrite: () => boolean;
  readonly #holds: () => Promise<Outcome<void>>;
  #seq: number;
  #repairing: Promise<number | undefined> | undefined;
  repairs = 0;

  constructor(
    p: FenceParts & Pick<EngineParts, 'incarnation' | 'epoch' | 'fence'>,
    o: {
      /** The lease is trusted at this moment and the engine runs. */
      readonly mayWrite: () => boolean;
      /** Whether the fence of the member store is still ours, by its leader. */
      readonly holds: () => Promise<Outcome<void>>;
    },
  ) {
    const { incarnation, epoch } = p;
    this.#port = () => new NatsFence(placeOf(p));
    this.#mark = { incarnation, leaseRevision: Number(epoch), at: Date.now() };
    this.#mayWrite = o.mayWrite;
    this.#holds = o.holds;
    this.#seq = p.fence.dlv;
  }

  /** The fence to write under after `refused` was; `undefined`: there may be a successor. */
  renew(refused: number): Promise<number | undefined> {
    if (refused !== this.#seq && this.#repairing === undefined) return Promise.resolve(this.#seq);
    if (this.#repairing === undefined) {
      const fence = this.#port();
      this.#repairing = this.#repair(fence).finally(() => {
        this.#repairing = undefined;
        fence.close();
      });
    }
    return this.#repairing;
  }

  async #repair(fence: NatsFence): Promise<number | undefined> {
    const seen = await fence.read();
    if (seen.kind !== 'done' || seen.value === undefined) return undefined;
    if (!(await this.#isOurs())) return undefined;
    const written = await fence.write(this.#mark, undefined);
    // Asked once more: what we wrote over may have been the mark of a successor.
    if (written.kind !== 'done' || !(await this.#isOurs())) return undefined;
    this.#seq = written.value;
    this.repairs++;
    return written.value;
  }

  async #isOurs(): Promise<boolean> {
    return (await this.#holds()).kind === 'done' && this.#mayWrite();
  }
}
