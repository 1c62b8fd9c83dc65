// A revoked key that a broker lets in for a moment can leave a pull in another's inbox, and that waits for ever (ADR 154).
import {
  type ApiRefusal,
  type ConsumerInfo,
  heardOf,
  JetStreamApi,
  type NamedConsumerConfig,
} from '@plane3/link';
import {
  done,
  type Lifecycle,
  type NotDone,
  OneAtATime,
  type Outcome,
  unknown,
} from '@plane3/protocol';
import { type Agent, isLiving, uidsByKey } from '../lives.ts';
import type { AgentRefusal } from './agent-refusal.ts';
import { Agents } from './agents.ts';
import { endByRemoval, pulledDurables, withWaitingPulls } from './end-reads.ts';
import type { AdminLinks } from './links.ts';

const DURABLES_AT_ONCE = 64;

interface Due {
  readonly member: Lifecycle;
  readonly stream: string;
  readonly name: string;
  looksLeft: number;
  /** It may have been removed, and is to be made so. */
  unmade?: NamedConsumerConfig | undefined;
}

/** `undefined`: none waited there. */
type Ended = Outcome<unknown, ApiRefusal>;
type InTurn = (step: () => Promise<Ended>) => Promise<Ended>;

export interface LatePullsLook {
  /** Durables whose pulls were ended. */
  readonly ended: number;
  /** One of those that stay due for a failure. */
  readonly failed: (NotDone & { readonly member: Lifecycle }) | undefined;
}

/**
 * Ends every pull that waits at the durables of the agents whose keys it is given. Nobody can tell whose a pull is, so
 * those of their new keys end too: only for keys that a broker may have let in behind their revocation.
 */
export class LatePulls {
  readonly #looks: number;
  readonly #keys = new Set<string>();
  /** By name. */
  readonly #due = new Map<string, Due>();

  /** @param looks so many have to work for each durable */
  constructor(looks: number) {
    this.#looks = looks;
  }

  get isDue(): boolean {
    return this.#keys.size + this.#due.size > 0;
  }

  add(keys: readonly string[]): void {
    for (const key of keys) this.#keys.add(key);
  }

  /**
   * One at a time. Not done where the agents' rows cannot be read; all stays due then.
   * @param stop no further durable for direct messages is removed; wait for the answer, so that the last is made again
   */
  async look(links: AdminLinks, stop?: AbortSignal): Promise<Outcome<LatePullsLook, AgentRefusal>> {
    const agents = new Agents(links);
    const before = await agents.list();
    if (before.kind !== 'done') return before;
    this.#addDurables(links, before.value);
    const all = [...this.#due.values()];
    const answers: Ended[] = [];
    const inTurn = untilUnanswered(stop);
    for (let i = 0; i < all.length; i += DURABLES_AT_ONCE) {
      const some = all.slice(i, i + DURABLES_AT_ONCE);
      answers.push(...(await Promise.all(some.map((due) => endPulls(links, due, inTurn)))));
    }
    // A retirement writes the row first. What it has removed before this look, the look may have made again.
    const after = await agents.list();
    if (after.kind !== 'done') return after;
    const retired = new Set(after.value.filter((a) => !isLiving(a)).map((a) => a.lifecycle.uid));
    let failed: LatePullsLook['failed'];
    for (const [i, due] of all.entries()) {
      const { member, name } = due;
      const isRetired = retired.has(member.uid);
      const o = isRetired ? await remove(links, due) : answers[i];
      if (o !== undefined && o.kind !== 'done') failed = { ...o, member };
      else if (isRetired || --due.looksLeft === 0) this.#due.delete(name);
    }
    const ended = answers.filter((o) => o.kind === 'done' && o.value !== undefined).length;
    return done({ ended, failed });
  }

  #addDurables({ names, trust }: AdminLinks, agents: readonly Agent[]): void {
    const named = uidsByKey(agents);
    const uids = new Set([...this.#keys].map((key) => named.get(key) ?? trust.uidOfRevoked(key)));
    // As one that was learned from a broker's token.
    const isAnybodys = uids.has(undefined);
    for (const { lifecycle: member } of agents.filter(isLiving)) {
      if (!isAnybodys && !uids.has(member.uid)) continue;
      for (const { stream, name } of pulledDurables(names, member))
        this.#due.set(name, {
          ...this.#due.get(name),
          member,
          stream,
          name,
          looksLeft: this.#looks,
        });
    }
    this.#keys.clear();
  }
}

const remove = async (links: AdminLinks, { stream, name }: Due) =>
  new JetStreamApi(await links.get('deprovisioner')).consumerDelete(stream, name);

/** What was confirmed of direct messages only we know while their durable is gone: so is one at most, whatever fails. */
function untilUnanswered(stop: AbortSignal | undefined): InTurn {
  const turns = new OneAtATime<void>();
  let unanswered: Ended | undefined;
  return (step) =>
    turns.run(undefined, async () => {
      if (stop?.aborted) return unknown('stopped');
      const ended = unanswered ?? (await step());
      if (ended.kind === 'unknown') unanswered = ended;
      return ended;
    });
}

async function endPulls(links: AdminLinks, due: Due, inTurn: InTurn): Promise<Ended> {
  const { stream, name, unmade } = due;
  if (unmade !== undefined) {
    const made = await inTurn(() => makeAgain(links, stream, unmade));
    if (made.kind !== 'done') return made;
    due.unmade = undefined;
  }
  const api = new JetStreamApi(await links.get('deprovisioner'));
  const found = await withWaitingPulls(api, stream, name);
  if (found.kind !== 'done' || found.value === undefined) return found;
  if (found.value.cluster?.replicas?.length) return electAnew(links, found.value);
  if (stream !== links.names.streams.dm) return endByRemoval(links, due.member, found.value);
  return inTurn(async () => {
    const now = await withWaitingPulls(api, stream, name); // more may be confirmed by now
    if (now.kind !== 'done' || now.value === undefined) return now;
    const ended = await endByRemoval(links, due.member, now.value, (config) => {
      due.unmade = config;
    });
    if (ended.kind === 'done') due.unmade = undefined;
    return ended;
  });
}

/** Somebody else may have, or it was not removed. */
async function makeAgain(
  links: AdminLinks,
  stream: string,
  config: NamedConsumerConfig,
): Promise<Ended> {
  const made = await new JetStreamApi(await links.get('provisioner')).durableCreate(stream, config);
  return made.kind === 'refused' && made.reason === 'conflict' ? done(undefined) : made;
}

/** That keeps what is confirmed, and cannot leave the durable missing. */
async function electAnew(links: AdminLinks, durable: ConsumerInfo): Promise<Ended> {
  const api = new JetStreamApi(await links.get('durable-mover'));
  const info = await api.streamInfo(durable.stream_name);
  if (info.kind !== 'done') return info;
  // The broker that is just back may still hold copies that were taken back (ADR 123).
  const { leader, replicas = [] } = info.value.cluster ?? {};
  const level = [leader, ...replicas.filter((p) => p.current && !p.lag).map((p) => p.name)];
  const followers = heardOf(durable).slice(1);
  const successor = level.find((broker) => followers.includes(broker ?? ''));
  if (successor === undefined) return unknown(`no other broker is fit to lead ${durable.name}`);
  return api.consumerStepDown(durable.stream_name, durable.name, successor);
}
