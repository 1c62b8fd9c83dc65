import { readBucket } from '@plane3/link';
import {
  done,
  type Lifecycle,
  lifecycleKey,
  type Outcome,
  type Principal,
  parseLifecycle,
  parseRecord,
  principalId,
  refused,
  samePrincipal,
} from '@plane3/protocol';
import {
  type AgentRequest,
  type AgentRow,
  agentLifetimeMs,
  agentRowSchema,
  changedRow,
  checkedRequest,
  firstRow,
  type RightsChange,
  retiredRow,
  SMALL_MESSAGE_BYTES_MAX,
  sameRights,
  unrevokedKeys,
} from '../agents.ts';
import {
  type Agent,
  byPrincipalAndAge,
  type IssuedKey,
  isLiving,
  isRecorded,
  keysOf,
  withIssued,
} from '../lives.ts';
import { type Minted, mint, newUid, newUserKey, type UserKey } from '../mint.ts';
import {
  endStrays,
  makeDurables,
  removeDirectMessages,
  removeDurables,
  takeBack,
} from './agent-durables.ts';
import type { AgentRefusal } from './agent-refusal.ts';
import { type CutOffOptions, cutOff, insisting } from './cut-off.ts';
import { beginNow, beginOf } from './direct-begin.ts';
import { countTaskPulls } from './end-reads.ts';
import type { AdminLinks } from './links.ts';
import { roomToRevoke } from './revocation-room.ts';
import { writeRow } from './write-row.ts';

export interface IssuedAgent extends Agent {
  /** The fresh credential: the caller writes it to its file. */
  readonly minted: Minted;
}

export interface AgentSettings {
  readonly lifetimeMs?: number;
  /**
   * The key of the credential that a client of this lifecycle reads (`userKeyOf`). What continues that
   * lifecycle keeps it: a running client takes up a credential of its own key only.
   */
  readonly keyOf?: (agent: Lifecycle) => Promise<UserKey | undefined>;
  /** Revoked beside the keys that rows name. Without it one stays valid that a restored row has forgotten. */
  readonly issuedTo?: (who: Principal) => Promise<readonly IssuedKey[]>;
  /** Its direct durable was lost, and where that began is not known: the new one begins at the end. */
  readonly onSkip?: (agent: Lifecycle) => void;
}

/**
 * Agents of a space. Of a narrowing and a retirement the old keys are refused first, then comes the row,
 * then everything else that may fail (ADR 64).
 * Every step may be repeated after a crash; each answers what the broker proved.
 */
export class Agents {
  readonly #links: AdminLinks;
  readonly #lifetimeMs: number;
  readonly #keyOf: NonNullable<AgentSettings['keyOf']>;
  readonly #issuedTo: NonNullable<AgentSettings['issuedTo']>;
  readonly #onSkip: NonNullable<AgentSettings['onSkip']>;

  constructor(links: AdminLinks, settings: AgentSettings = {}) {
    this.#links = links;
    this.#lifetimeMs = agentLifetimeMs(settings.lifetimeMs);
    this.#keyOf = settings.keyOf ?? (async () => undefined);
    this.#issuedTo = settings.issuedTo ?? (async () => []);
    this.#onSkip = settings.onSkip ?? (() => undefined);
  }

  /**
   * A principal with a lifecycle: its row, its durables, and only then its credential. Repeated
   * with the same rights it continues that lifecycle with one more credential.
   * @throws Plane3Error `settings-invalid` before anything is written
   */
  async add(asked: AgentRequest): Promise<Outcome<IssuedAgent, AgentRefusal>> {
    const request = checkedRequest(asked);
    const known = await this.find(request);
    if (known.kind !== 'done') return known;
    if (known.value !== undefined) {
      if (!sameRights(known.value.row, request))
        return refused('already-exists', principalId(request));
      return this.#continue(known.value);
    }
    const room = await roomToRevoke(this.#links, 'add');
    if (room.kind !== 'done') return room;
    const lifecycle = { owner: request.owner, actor: request.actor, uid: newUid() };
    const key = newUserKey();
    const expiresAtMs = Date.now() + this.#lifetimeMs;
    const begin = await beginNow(this.#links);
    if (begin.kind !== 'done') return begin;
    const first = firstRow(request, { publicKey: key.publicKey, expiresAtMs }, Date.now());
    const row = { ...first, directBegin: begin.value };
    const minted = await this.#sign(lifecycle, row, key);
    const written = await writeRow(this.#links, lifecycle, row, 0);
    if (written.kind !== 'done') return written;
    return this.#equip({ lifecycle, row, revision: written.value, minted });
  }

  /**
   * Changes the rights: old keys revoked (which ends their connections) with the history reads that
   * were begun with them, row, hand-overs taken back, fresh credential. The answered revision is
   * what the daemon must have settled. Of two lifecycles, as two additions at once leave them, both
   * are changed, or whoever has the credential of the other would go on with the old rights.
   * @throws Plane3Error `settings-invalid` before anything is written
   */
  async set(who: Principal, change: RightsChange): Promise<Outcome<IssuedAgent, AgentRefusal>> {
    const known = await insisting(this.#links, () => this.lives(who));
    if (known.kind !== 'done') return known;
    let issued: Outcome<IssuedAgent, AgentRefusal> = refused('unknown-agent', principalId(who));
    for (const agent of known.value.filter(isLiving)) {
      issued = await this.#setOne(agent, change);
      if (issued.kind !== 'done') return issued;
    }
    const lost = known.value.filter((a) => !isRecorded(a));
    if (issued.kind !== 'done' || lost.length === 0) return issued;
    const cut = await this.#cutOff(lost, keysOf(lost), { keeps: 'never again' });
    return cut.kind === 'done' ? issued : cut;
  }

  async #setOne(agent: Agent, change: RightsChange): Promise<Outcome<IssuedAgent, AgentRefusal>> {
    const { lifecycle, row } = agent;
    const { read, write } = checkedRequest({
      ...lifecycle,
      read: change.read ?? row.issuedAllowSubscribe,
      write: change.write ?? row.allowPublish,
    });
    return this.#reissue(agent, newUserKey(), { ...change, read, write });
  }

  /**
   * A fresh credential of the same lifecycle and rights. The older one stays valid until its own end.
   */
  async renew(who: Principal): Promise<Outcome<IssuedAgent, AgentRefusal>> {
    const known = await this.find(who);
    if (known.kind !== 'done') return known;
    return known.value === undefined
      ? refused('unknown-agent', principalId(who))
      : this.#continue(known.value);
  }

  /**
   * Retires every lifecycle of the principal that is not retired yet, and finishes the retirement
   * of those that are. Answers them all; none is no refusal. Once the daemon has settled their
   * revisions, `expireTombstones` is the last step.
   */
  async retire(who: Principal): Promise<Outcome<Agent[], AgentRefusal>> {
    const own = await this.#livesToKeepOut(who);
    if (own.kind !== 'done') return own;
    const cut = await this.#cutOff(own.value, keysOf(own.value), { keeps: 'never again' });
    const retired: Agent[] = [];
    for (const agent of own.value) {
      const gone = await this.#bury(agent);
      if (gone.kind !== 'done') return gone;
      retired.push(gone.value);
    }
    if (cut.kind !== 'done') {
      await endStrays(this.#links); // they may be so many that no answer of `$SYS` gets through
      return cut;
    }
    for (const { lifecycle } of retired) {
      const removed = await insisting(this.#links, () => removeDurables(this.#links, lifecycle));
      if (removed.kind !== 'done') return removed;
    }
    if (retired.length > 0) {
      const mail = await insisting(this.#links, () =>
        removeDirectMessages(this.#links, who, () => this.#living(who)),
      );
      if (mail.kind !== 'done') return mail;
    }
    const strays = await insisting(this.#links, () => endStrays(this.#links));
    return strays.kind === 'done' ? done(retired) : strays;
  }

  /**
   * Makes every credential of the living principal, or of that one lifecycle, useless and leaves its
   * rights: it is back with the next one that is issued. Answers the keys that are refused from now on.
   */
  async revoke(
    who: Principal & { readonly uid?: string },
  ): Promise<Outcome<string[], AgentRefusal>> {
    const known = await this.#livesToKeepOut(who);
    if (known.kind !== 'done') return known;
    const meant = known.value.filter((a) =>
      who.uid === undefined ? a.row.retiredAt === undefined : a.lifecycle.uid === who.uid,
    );
    if (meant.length === 0) return refused('unknown-agent', principalId(who));
    const keys = await this.#revokeAll(who, meant);
    await endStrays(this.#links); // as far as it goes, and also where they have drowned the answer of `$SYS`
    return keys;
  }

  async #revokeAll(who: Principal, meant: Agent[]): Promise<Outcome<string[], AgentRefusal>> {
    const keys = keysOf(meant);
    const cut = await this.#cutOff(meant, keys, { sparesOthers: false });
    if (cut.kind !== 'done') return cut;
    // No row is written that a renewal would meet. One that has not seen the revocation is in the rows by now.
    const since = await this.#living(who);
    if (since.kind !== 'done') return since;
    const renewed = keysOf(since.value).filter((k) =>
      keys.some((was) => was.key === k.key && was.expiresAt < k.expiresAt),
    );
    const longer = renewed.length === 0 ? cut : await this.#cutOff(meant, renewed);
    return longer.kind === 'done' ? done(keys.map((k) => k.key)) : longer;
  }

  /** How many wait at the durable of a role. A retirement leaves those of one that others have too (ADR 79). */
  pullsAt(role: string): Promise<Outcome<number, AgentRefusal>> {
    return insisting(this.#links, () => countTaskPulls(this.#links, role));
  }

  /** All lifecycles, retired ones included, by principal and then by time of minting. */
  async list(): Promise<Outcome<Agent[], AgentRefusal>> {
    const link = await this.#links.get('operator-vault');
    const rows = await readBucket(link, this.#links.names.buckets.acl, {
      parse: (bytes) => parseRecord(agentRowSchema, bytes),
    });
    if (rows.kind !== 'done') return rows;
    const agents: Agent[] = [];
    for (const [key, { value, revision }] of rows.value) {
      const lifecycle = parseLifecycle(key);
      if (lifecycle !== undefined) agents.push({ lifecycle, row: value, revision });
    }
    return done(agents.sort(byPrincipalAndAge));
  }

  /** The living agent of that principal, the newest if two additions at once have left two. */
  async find(who: Principal): Promise<Outcome<Agent | undefined, AgentRefusal>> {
    const all = await this.lives(who);
    return all.kind === 'done' ? done(all.value.findLast(isLiving)) : all;
  }

  /** All lifecycles of the principal: retired ones too, and those that only `issuedTo` knows. */
  async lives(who: Principal): Promise<Outcome<Agent[], AgentRefusal>> {
    const issued = await this.#issuedTo(who); // first: each was given out after its row
    const all = await this.list();
    if (all.kind !== 'done') return all;
    return done(withIssued(all.value, issued).filter((a) => samePrincipal(a.lifecycle, who)));
  }

  /** An agent can keep JetStream too busy to tell its row. Then its known keys go first, which takes `$SYS` only. */
  async #livesToKeepOut(
    who: Principal & { readonly uid?: string },
  ): Promise<Outcome<Agent[], AgentRefusal>> {
    const known = await this.lives(who);
    if (known.kind !== 'unknown') return known;
    const issued = await this.#issuedTo(who);
    const meant = issued.filter((k) => (who.uid ?? k.lifecycle.uid) === k.lifecycle.uid);
    for (const k of meant)
      this.#links.trust.revoke('space', k.publicKey, k.expiresAtMs, k.lifecycle.uid);
    const isOut = meant.length > 0 && (await this.#links.push('space')).kind === 'done';
    return isOut ? insisting(this.#links, () => this.lives(who)) : known;
  }

  /** By the rows alone: `issuedTo` adds nobody who lives, and may be slow. */
  async #living(who: Principal): Promise<Outcome<Agent[], AgentRefusal>> {
    const all = await this.list();
    if (all.kind !== 'done') return all;
    return done(all.value.filter((a) => isLiving(a) && samePrincipal(a.lifecycle, who)));
  }

  /**
   * One more credential, for the key that its client has. Not for a revoked one, which never comes back, nor for
   * another agent's: whoever holds a key reads all that is sent to its inbox.
   */
  async #continue(agent: Agent): Promise<Outcome<IssuedAgent, AgentRefusal>> {
    const key = await this.#keyOf(agent.lifecycle);
    const all = key === undefined ? done([]) : await this.list();
    if (all.kind !== 'done') return all;
    const taken = keysOf(all.value.filter((a) => a.lifecycle.uid !== agent.lifecycle.uid));
    const isUsable =
      key !== undefined &&
      !this.#isRevoked(key.publicKey) &&
      taken.every((k) => k.key !== key.publicKey);
    const begin = await beginOf(this.#links, agent.lifecycle, agent.row.directBegin);
    if (begin.kind !== 'done') return begin;
    const row = { ...agent.row, directBegin: begin.value };
    return this.#reissue({ ...agent, row }, isUsable ? key : newUserKey());
  }

  #isRevoked(key: string): boolean {
    return key in this.#links.trust.revocations('space');
  }

  /** Row and credential; with a change of rights what was had by those of before ends. */
  async #reissue(
    agent: Agent,
    key: UserKey,
    change?: RightsChange,
  ): Promise<Outcome<IssuedAgent, AgentRefusal>> {
    if (agent.row.keys.every((k) => k.key !== key.publicKey)) {
      const room = await roomToRevoke(this.#links, 'reissue');
      if (room.kind !== 'done') return room;
    }
    const nowMs = Date.now();
    const expiresAtMs = nowMs + this.#lifetimeMs;
    const unrevoked = unrevokedKeys(agent.row, this.#links.trust.revocations('space'));
    // Only where one looks expired is the broker asked for its time.
    const there = unrevoked.some((k) => k.expiresAt <= nowMs)
      ? await beginNow(this.#links)
      : done(undefined);
    if (there.kind !== 'done') return there;
    const keys = unrevoked.filter((k) => k.expiresAt > Math.min(nowMs, there.value?.at ?? 0));
    const known = { ...agent.row, keys };
    const row = changedRow(known, change ?? {}, { publicKey: key.publicKey, expiresAtMs }, nowMs);
    const { lifecycle } = agent;
    const minted = await this.#sign(lifecycle, row, key);
    const keeps = row.issuedAllowSubscribe;
    const cut = change && (await this.#cutOff([agent], known.keys, { keeps }));
    const written = await writeRow(this.#links, lifecycle, row, agent.revision);
    if (written.kind !== 'done') return written;
    if (cut !== undefined) {
      const purged = await insisting(this.#links, () =>
        takeBack(this.#links, lifecycle, 'operator'),
      );
      if (cut.kind !== 'done') return cut;
      if (purged.kind !== 'done') return purged;
    }
    const equip = () => this.#equip({ lifecycle, row, revision: written.value, minted });
    return cut === undefined ? equip() : insisting(this.#links, equip);
  }

  /** Before the row is written: rights that fit into no token are refused, and nothing has changed. */
  #sign(lifecycle: Lifecycle, row: AgentRow, userKey: UserKey): Promise<Minted> {
    const { trust, names } = this.#links;
    return mint({
      trust,
      names,
      profile: 'agent',
      lifecycle,
      userKey,
      lifetimeMs: this.#lifetimeMs,
      ...(row.name === lifecycle.actor.toLowerCase() ? {} : { name: row.name }),
      ...(row.smallMessages === true ? { payloadBytesMax: SMALL_MESSAGE_BYTES_MAX } : {}),
      args: {
        allowSubscribe: row.issuedAllowSubscribe,
        allowPublish: row.allowPublish,
        agentStreamInfo: row.streamInfo === true,
        ...(row.role === undefined ? {} : { role: row.role }),
      },
    });
  }

  /** Durables, and only then is the credential given out. */
  async #equip(issued: IssuedAgent): Promise<Outcome<IssuedAgent, AgentRefusal>> {
    const { lifecycle, row } = issued;
    const durables = await makeDurables(this.#links, lifecycle, row, this.#onSkip);
    if (durables.kind !== 'done') return durables;
    // Whoever has changed the rights since has refused this one too: it must not take the place of
    // the one that came after it.
    const now = await (await this.#links.bucket('acl')).get(lifecycleKey(lifecycle));
    if (now.kind !== 'done') return now;
    return now.value?.revision === issued.revision && !this.#isRevoked(issued.minted.userKey)
      ? done(issued)
      : refused('conflict', `the rights of ${principalId(lifecycle)} changed meanwhile`);
  }

  /** Its row says that it is retired. */
  async #bury(agent: Agent): Promise<Outcome<Agent, AgentRefusal>> {
    if (agent.row.retiredAt !== undefined) return done(agent);
    const row = retiredRow(agent.row, Date.now());
    const expected = isRecorded(agent) ? agent.revision : undefined; // an unreadable one may be there
    const written = await writeRow(this.#links, agent.lifecycle, row, expected);
    return written.kind === 'done' ? done({ ...agent, row, revision: written.value }) : written;
  }

  #cutOff(agents: readonly Agent[], keys: AgentRow['keys'], o: CutOffOptions = {}) {
    return cutOff(this.#links, agents, keys, () => this.list(), o);
  }
}
