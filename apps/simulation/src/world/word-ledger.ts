import type { LifecycleKey } from '@plane3/protocol';
import type { Stored } from '../broker/shelf.ts';
import { pair } from './rights-ledger.ts';
import { broken, type Violation } from './violation.ts';

const ROW_SUBJECT = /^\$KV\.[^.]+\.([^/]+)\/(.+)$/;

export type Wish = 'join' | 'leave';

/** What each member was granted last, where [nothing earlier may undo it](./last-word.ts). No row may say otherwise. */
export class WordLedger {
  readonly #words = new Map<string, Wish>();
  readonly #leftAt = new Map<string, number>();

  granted(key: string, wish: Wish): void {
    this.#words.set(key, wish);
  }

  asked(key: string, wish: Wish): void {
    if (this.#words.get(key) !== wish) this.#words.delete(key);
    if (wish === 'leave') this.#leftAt.delete(key);
  }

  /** The revision of the last row that says so, since a leave was asked for. */
  leftAt(key: string): number | undefined {
    return this.#leftAt.get(key);
  }

  /** A row of the memberships. */
  stored(
    { body, seq, subject }: Stored,
    isRetiring: (member: LifecycleKey) => boolean,
  ): Violation | undefined {
    const [, channel = '', member = ''] = ROW_SUBJECT.exec(subject) ?? [];
    const key = pair(member, channel);
    // A leave that finds no membership seals its key with an empty row.
    const isEmpty = body.length === 0;
    const state = isEmpty ? undefined : JSON.parse(body.toString()).state;
    const says: Wish = state === 'joining' || state === 'active' ? 'join' : 'leave';
    if (says === 'leave') this.#leftAt.set(key, seq);
    const word = isEmpty ? undefined : this.#words.get(key);
    if (word === undefined || word === says || isRetiring(member)) return undefined;
    return broken(`a ${word} stands`, `${member} is ${state} on ${channel}`);
  }
}
