import type { LifecycleKey } from '@plane3/protocol';
import type { Stored } from '../broker/shelf.ts';
import { pair } from './rights-ledger.ts';
import { broken, type Violation } from './violation.ts';

export type Wish = 'join' | 'leave';

/** What each member was granted last, where [nothing earlier may undo it](./last-word.ts). No row may say otherwise. */
export class WordLedger {
  readonly #words = new Map<string, Wish>();

  granted(key: string, wish: Wish): void {
    this.#words.set(key, wish);
  }

  asked(key: string, wish: Wish): void {
    if (this.#words.get(key) !== wish) this.#words.delete(key);
  }

  /** A row of the memberships. */
  stored({ body }: Stored, isRetiring: (member: LifecycleKey) => boolean): Violation | undefined {
    if (body.length === 0) return undefined;
    const { principal, uid, channel, state } = JSON.parse(body.toString());
    const member = `${principal}.${uid}`;
    const word = this.#words.get(pair(member, channel));
    const says: Wish = state === 'joining' || state === 'active' ? 'join' : 'leave';
    if (word === undefined || word === says || isRetiring(member)) return undefined;
    return broken(`a ${word} stands`, `${member} is ${state} on ${channel}`);
  }
}
