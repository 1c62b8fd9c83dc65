import { type Link, type Msg, statusOf } from '@plane3/link';
import {
  done,
  lifecycleKey,
  type Outcome,
  PRESENCE_TTL_MS,
  type Presence,
  parseJson,
  parseLifecycle,
  type SpaceNames,
} from '@plane3/protocol';
import type { AttachmentNews, Attachments } from '../ports.ts';
import { memberOfDurable } from './confirmations.ts';

/** A pull that is answered at once counts for this long: its sender is polling. */
const POLL_HOLD_MS = 5_000;
/** However long a pull says that it waits. */
const PULL_HOLD_MS_MAX = 600_000;
/** Every field of a pull fits twice. A longer one is not read, and counts as a poll (ADR 70). */
const PULL_BYTES_MAX = 512;
const NS_PER_MS = 1_000_000;

/** What is needed of a presence record. */
export interface PresenceSeen extends Pick<Presence, 'status' | 'lifecycleUid' | 'handOver'> {
  readonly card: Pick<Presence['card'], 'id'>;
}

/** What is needed of a view of the presence bucket. */
export interface PresenceView {
  entries(): Iterable<[string, { readonly value: PresenceSeen }]>;
  onChange(listener: (key: string, value: PresenceSeen | undefined) => void): () => void;
}

/**
 * Who is there: fresh presence of a lifecycle, or a pull on its own hand-over durable, which a
 * plain subscription sees at once (foreign agents need no presence).
 */
export class NatsAttachments implements Attachments {
  readonly #link: Link;
  readonly #stream: string;
  readonly #presence: PresenceView | undefined;

  constructor(o: {
    readonly link: Link;
    readonly names: SpaceNames;
    readonly presence?: PresenceView;
  }) {
    this.#link = o.link;
    this.#stream = o.names.streams.dlv;
    this.#presence = o.presence;
  }

  async open(
    onNews: (news: AttachmentNews) => void,
  ): Promise<Outcome<() => void, 'permission-denied'>> {
    const head = `$JS.API.CONSUMER.MSG.NEXT.${this.#stream}.`;
    const pulls = await this.#link.subscribe(`${head}*`, (m) => {
      const member = memberOfDurable(m.subject.slice(head.length));
      const forMs = m.subject.startsWith(head) ? pullHoldMs(m) : undefined;
      if (member !== undefined && forMs !== undefined) onNews({ kind: 'present', member, forMs });
    });
    if (pulls.kind !== 'done') return pulls;
    // Any agent can have the broker write over the row of another: one that went says nothing.
    const note = (key: string, p: PresenceSeen | undefined): void => {
      const l = parseLifecycle(`${key}.${p?.lifecycleUid}`);
      if (l === undefined || p?.card.id !== key) return;
      const member = lifecycleKey(l);
      const takes = p.handOver === 'direct' ? 'direct' : 'unsaid';
      if (p.status === 'offline') onNews({ kind: 'absent', member });
      else onNews({ kind: 'present', member, forMs: PRESENCE_TTL_MS, takes });
    };
    const undo = this.#presence?.onChange((key, value) => note(key, value));
    for (const [key, { value }] of this.#presence?.entries() ?? []) note(key, value);
    return done(() => {
      pulls.value.unsubscribe();
      undo?.();
    });
  }
}

/** How long a pull waits; `undefined` for what is no pull. */
function pullHoldMs(m: Msg): number | undefined {
  if (statusOf(m) !== 0) return undefined;
  if (m.data.length > PULL_BYTES_MAX) return POLL_HOLD_MS;
  if (m.data.length === 0) return PULL_HOLD_MS_MAX;
  const json = parseJson(m.data);
  if (!json.ok) return undefined;
  if (typeof json.value === 'number') return PULL_HOLD_MS_MAX;
  if (typeof json.value !== 'object' || json.value === null) return undefined;
  const { expires, no_wait } = json.value as { expires?: unknown; no_wait?: unknown };
  const waits = typeof expires === 'number' && expires > 0 ? expires / NS_PER_MS : undefined;
  if (waits === undefined) return no_wait === true ? POLL_HOLD_MS : PULL_HOLD_MS_MAX;
  return Math.min(PULL_HOLD_MS_MAX, Math.max(POLL_HOLD_MS, Math.ceil(waits)));
}
