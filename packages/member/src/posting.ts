import { createHash, randomUUID } from 'node:crypto';
import { type Link, NO_STREAM, type Publisher, type Stored } from '@plane3/link';
import {
  causeOf,
  done,
  type Lifecycle,
  type Outcome,
  type Presence,
  type Principal,
  principalId,
  type Refused,
  refused,
  type SpaceNames,
  unknown,
} from '@plane3/protocol';
import type { Listing } from './listing.ts';
import type { DirectGuarantee, DirectReceipt, PostOptions, Receipt } from './model.ts';
import { type PostRefusal, type PostSender, sendTo, type Target } from './post.ts';
import { presenceLooks } from './presence-look.ts';

const UNANSWERED_MAX = 1_000;
const USED_IDS_MAX = 1_000;

export interface PostingPorts {
  readonly link: Link;
  readonly publisher: Publisher;
  readonly names: SpaceNames;
  readonly space: string;
  readonly lifecycle: Lifecycle;
  readonly name: string;
  readonly role: string | undefined;
  readonly listing: Listing;
  readonly onWritten: (written: Outcome<unknown>) => void;
}

/** Stores messages and says which guarantee each got. */
export class Posting {
  readonly #p: PostingPorts;
  readonly #sender: PostSender;
  readonly #lookAt: ReturnType<typeof presenceLooks>;
  /**
   * When messages were made that may be stored or not, by target and id. The broker passes a repeat on to whoever
   * listens, and only the very same message is taken for the one that they have. No `digest`: the tries differed.
   */
  readonly #unanswered = new Map<
    string,
    { readonly id: string; readonly ts: number; readonly digest: string | undefined }
  >();
  /** The latest ids that the broker may have from this process. */
  readonly #usedIds = new Set<string>();

  constructor(ports: PostingPorts) {
    this.#p = ports;
    const { link, space, names, lifecycle, name, role } = ports;
    const payloadMax = (): number => link.maxPayload;
    this.#sender = { space, prefix: names.prefix, lifecycle, name, role, payloadMax };
    this.#lookAt = presenceLooks(link, names.buckets.presence);
  }

  async post(
    channel: string,
    text: string,
    o: PostOptions,
  ): Promise<Outcome<Receipt, PostRefusal>> {
    const away = this.#away(o);
    if (away !== undefined) return away;
    const id = o.id ?? randomUUID();
    // The class is asked for at the same time: storing never waits for the daemon.
    const list = this.#p.listing.recent();
    const stored = await this.#send({ channel }, text, { ...o, id });
    if (stored.kind !== 'done') return stored;
    const listed = await list;
    const row = listed.ok ? listed.data.channels.find((c) => c.channel === channel) : undefined;
    const { seq, duplicate, isOurs } = stored.value;
    const guarantee =
      row === undefined || !isOurs ? 'unknown' : row.class === 'live' ? 'live-only' : 'durable';
    return done({ channel, seq, id, class: row?.class ?? 'unknown', guarantee, duplicate });
  }

  async direct(
    to: Principal,
    text: string,
    o: PostOptions,
  ): Promise<Outcome<DirectReceipt, PostRefusal>> {
    const away = this.#away(o);
    if (away !== undefined) return away;
    const id = o.id ?? randomUUID();
    const stored = await this.#send({ to }, text, { ...o, id });
    if (stored.kind !== 'done') return stored;
    const seen = await this.#lookAt(principalId(to));
    const { seq, duplicate, isOurs } = stored.value;
    const guarantee = isOurs ? directGuarantee(seen) : 'unknown';
    return done({ to: principalId(to), seq, id, guarantee, duplicate });
  }

  /** Under an id of the caller's an earlier try may be stored, also one of another process: that stays unknown. */
  #away({ id }: PostOptions): Refused<PostRefusal> | undefined {
    const { awaySince, credentialTrouble: trouble } = this.#p.link;
    if (awaySince === undefined || id !== undefined) return undefined;
    return refused('broker-unreachable', trouble ? `${awaySince}: ${trouble.message}` : awaySince);
  }

  #noteUsed(id: string): void {
    const [oldest = ''] = this.#usedIds.add(id);
    if (this.#usedIds.size > USED_IDS_MAX) this.#usedIds.delete(oldest);
  }

  /** A duplicate of their repeats may be this message. */
  #doubtOthers(key: string, id: string): void {
    for (const [other, tried] of this.#unanswered)
      if (tried.id === id && other !== key)
        this.#unanswered.set(other, { ...tried, digest: undefined });
  }

  /** `isOurs`: it is this message that the broker has, and not another one that had its id. */
  async #send(
    target: Target,
    text: string,
    o: PostOptions & { readonly id: string },
  ): Promise<Outcome<Stored & { readonly isOurs: boolean }, PostRefusal>> {
    const key = `${'to' in target ? `@${principalId(target.to)}` : target.channel} ${o.id}`;
    const tried = this.#unanswered.get(key);
    const ts = o.ts ?? tried?.ts ?? Date.now();
    const isSent = this.#p.link.connected;
    const stored = await sendTo(this.#p.publisher, this.#sender, target, text, { ...o, ts });
    this.#p.onWritten(stored);
    // These pass, and say nothing of an earlier try: a cluster looks for room before it looks at the id.
    const mayPass =
      stored === NO_STREAM || (stored.kind === 'refused' && stored.reason === 'store-full');
    if (mayPass && tried !== undefined) return unknown(causeOf(stored));
    if (stored === NO_STREAM) return refused('no-stream', NO_STREAM.cause);
    const isFirst = tried === undefined && !this.#usedIds.has(o.id);
    const isSame = tried !== undefined && tried.digest === digestOf(text, o);
    if (stored.kind === 'done') this.#unanswered.delete(key);
    if (stored.kind === 'unknown' && isSent)
      this.#unanswered.set(key, {
        id: o.id,
        ts,
        digest: isFirst || isSame ? digestOf(text, o) : undefined,
      });
    const mayHaveId = stored.kind === 'done' ? !stored.value.duplicate : stored.kind === 'unknown';
    if (mayHaveId && isSent && !isFirst) this.#doubtOthers(key, o.id);
    if (stored.kind !== 'refused' && isSent) this.#noteUsed(o.id);
    const [oldest = ''] = this.#unanswered.keys();
    if (this.#unanswered.size > UNANSWERED_MAX) this.#unanswered.delete(oldest);
    if (stored.kind !== 'done') return stored;
    return done({ ...stored.value, isOurs: !stored.value.duplicate || isSame });
  }
}

const digestOf = (text: string, o: PostOptions): string =>
  createHash('sha256')
    .update(JSON.stringify([text, o.data, o.mentions, o.replyTo, o.contextId]))
    .digest('base64');

const directGuarantee = (seen: Outcome<Presence | undefined>): DirectGuarantee => {
  if (seen.kind !== 'done') return 'unknown';
  const here = seen.value !== undefined && seen.value.status !== 'offline';
  return here ? 'active-recipient' : 'no-active-recipient';
};
