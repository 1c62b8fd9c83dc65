import { headersOf, type Message } from './wire.ts';

/** Of a stream: messages of atomic batches whose last one has not come yet. */
export class Batches {
  readonly #open = new Map<string, Message[]>();

  /** `undefined`: it belongs to none. Empty: more of its batch are to come. Else the whole batch. */
  take(m: Message): readonly Message[] | undefined {
    if (m.headers?.includes('Nats-Batch-Id') !== true) return undefined;
    const h = headersOf(m.headers);
    const id = h.get('Nats-Batch-Id') ?? '';
    const messages = this.#open.getOrInsertComputed(id, () => []);
    messages.push(m);
    if (h.get('Nats-Batch-Commit') !== '1') return [];
    this.#open.delete(id);
    // One that has lost its beginning, with the connection or the broker, is not whole.
    return Number(h.get('Nats-Batch-Sequence')) === messages.length ? messages : [];
  }

  /** The process ended: what was not whole is gone. */
  clear(): void {
    this.#open.clear();
  }
}
