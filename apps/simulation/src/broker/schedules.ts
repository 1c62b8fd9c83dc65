import type { BrokerClock } from './clock.ts';
import type { Stream } from './stream.ts';
import { headerBlock, type Message } from './wire.ts';

/** Fires messages that were stored for later: `Nats-Schedule: @at <RFC 3339>`. */
export class Schedules {
  readonly #clock: BrokerClock;
  readonly #publish: (m: Message) => void;

  constructor(clock: BrokerClock, publish: (m: Message) => void) {
    this.#clock = clock;
    this.#publish = publish;
  }

  stored(stream: Stream, seq: number): void {
    const m = stream.shelf.get(seq);
    const when = /^@at (.+)$/.exec(m?.named.get('Nats-Schedule') ?? '');
    const target = m?.named.get('Nats-Schedule-Target');
    if (m === undefined || when === null || target === undefined) return;
    const dueMs = Date.parse(when[1] as string);
    this.#clock.after(Math.max(0, dueMs - this.#clock.wallMs()), () => {
      // Whatever came after it on its subject has taken its place.
      if (stream.shelf.lastOf(m.subject) !== m) return;
      // The clock was set back meanwhile.
      if (this.#clock.wallMs() < dueMs) return this.stored(stream, seq);
      stream.shelf.remove(seq);
      const lines: [string, string][] = [
        ['Nats-Scheduler', m.subject],
        ['Nats-Schedule-Next', 'purge'],
      ];
      const fired = { reply: '', headers: headerBlock('', lines), body: m.body };
      this.#publish({ subject: target, ...fired });
    });
  }
}
