import { type Link, statusOf, type ViewState } from '@plane3/link';
import {
  done,
  lifecycleKey,
  type Outcome,
  PRESENCE_TTL_MS,
  type Presence,
  parseLifecycle,
  type SpaceNames,
} from '@plane3/protocol';
import type { AttachmentNews, Attachments } from '../ports.ts';
import { memberOfDurable } from './confirmations.ts';
import { pullHoldMs } from './pulls.ts';

/** What is needed of a presence record. */
export interface PresenceSeen extends Pick<Presence, 'status' | 'lifecycleUid' | 'handOver'> {
  readonly card: Pick<Presence['card'], 'id'>;
}

/** What is needed of a view of the presence bucket. */
export interface PresenceView {
  readonly state: ViewState;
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
      const forMs =
        m.subject.startsWith(head) && statusOf(m) === 0 ? pullHoldMs(m.data) : undefined;
      if (member !== undefined && forMs !== undefined) onNews({ kind: 'present', member, forMs });
    });
    if (pulls.kind !== 'done') return pulls;
    // Any agent can have the broker write over the row of another: one that went says nothing.
    const note = (key: string, p: PresenceSeen | undefined): void => {
      const l = parseLifecycle(`${key}.${p?.lifecycleUid}`);
      if (l === undefined || p?.card.id !== key) return;
      const member = lifecycleKey(l);
      const takes = p.handOver === 'direct' ? 'direct' : 'unsaid';
      if (p.status === 'offline') onNews({ kind: 'absent', member, takes });
      else onNews({ kind: 'present', member, forMs: PRESENCE_TTL_MS, takes });
    };
    const undo = this.#presence?.onChange((key, value) => note(key, value));
    // Stale rows may be of any age; who is there says so again within two seconds.
    if (this.#presence?.state === 'current')
      for (const [key, { value }] of this.#presence.entries()) note(key, value);
    return done(() => {
      pulls.value.unsubscribe();
      undo?.();
    });
  }
}
