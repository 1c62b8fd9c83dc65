import { setImmediate as nextTurn } from 'node:timers/promises';
import { done, type Outcome, parseAck, unknown } from '@plane3/protocol';
import type { Asked } from './attachment.ts';
import type { ConfirmRefusal } from './model.ts';

/** So long a round looks for its messages among the others that come again. */
const ROUND_MAX_MS = 5_000;
const PULL_MAX = 256;

export type Answered = Outcome<void, ConfirmRefusal>;

export interface DetourPorts {
  /** Says a word to that acknowledgement subject, and waits for the broker's answer. */
  readonly say: (subject: string, word: Uint8Array) => Promise<Answered>;
  readonly giveBack: (subject: string) => Promise<Answered>;
  /** At most so many direct messages, for their acknowledgement subjects alone. */
  readonly pull: (count: number, onSubject: (subject: string) => void) => Promise<Asked>;
}

interface Detour {
  readonly subject: string;
  readonly word: Uint8Array;
  readonly answered: Promise<Answered>;
  readonly end: (o: Answered | Promise<Answered>) => void;
}

/** The same in each acknowledgement subject of one message, and in that of no other. */
function placeOf(subject: string): string {
  const ack = parseAck(subject);
  return ack === undefined ? subject : `${ack.seq} ${ack.storedNs}`;
}

/**
 * Answers for direct messages whose sequence may be another's by now (ADR 89). Whatever bears it is made to come again, and gets the
 * word only if it is that very message. All else that comes goes back.
 */
export class Detours {
  readonly #p: DetourPorts;
  /** By place. */
  readonly #open = new Map<string, Detour>();
  #rounds: Promise<void> | undefined;

  constructor(ports: DetourPorts) {
    this.#p = ports;
  }

  /** `done`: it has got the word, or does not come again here: it was answered for or lost, or another process has it now. */
  take(subject: string, word: Uint8Array): Promise<Answered> {
    const place = placeOf(subject);
    const known = this.#open.get(place);
    if (known !== undefined) return known.answered;
    let end: Detour['end'] = () => {};
    const answered = new Promise<Answered>((ok) => {
      end = ok;
    });
    this.#open.set(place, { subject, word, answered, end });
    this.#rounds ??= this.#run();
    return answered;
  }

  /** That message has come again by itself, and is answered for. */
  overtaken(subject: string, answer: Promise<Answered>): void {
    if (this.#open.size > 0) this.#end(placeOf(subject), answer);
  }

  async settled(): Promise<void> {
    await this.#rounds;
  }

  async #run(): Promise<void> {
    do {
      await nextTurn(); // what is confirmed together shares a round
      await this.#round(new Map(this.#open));
    } while (this.#open.size > 0);
    this.#rounds = undefined;
  }

  async #round(mine: ReadonlyMap<string, Detour>): Promise<void> {
    const open = (): string[] => [...mine.keys()].filter((p) => this.#open.get(p) === mine.get(p));
    const called = [...mine].map(async ([place, { subject }]) => {
      const back = await this.#p.giveBack(subject);
      if (back.kind !== 'done' && this.#open.get(place) === mine.get(place)) this.#end(place, back);
    });
    await Promise.all(called);
    const rest = await this.#search(() => open().length);
    for (const place of open()) this.#end(place, rest);
    await Promise.all([...mine.values()].map((d) => d.answered));
  }

  /** What comes again comes first, so a new message ends it. Answers for those that it has not found. */
  async #search(missing: () => number): Promise<Answered> {
    const untilMs = performance.now() + ROUND_MAX_MS;
    // Given back before the end, they would come once more instead of what is behind them.
    const others: string[] = [];
    let result: Answered | undefined;
    let isAtEnd = false;
    const came = (subject: string): void => {
      const place = placeOf(subject);
      const word = this.#open.get(place)?.word;
      isAtEnd = parseAck(subject)?.deliveries === 1 && word === undefined;
      if (word !== undefined) this.#end(place, this.#p.say(subject, word));
      else if (result === undefined) others.push(subject);
      else void this.#p.giveBack(subject);
    };
    // It begins small: where none of them comes, each that it pulls is a new message.
    for (let most = 1; result === undefined; most = Math.min(2 * most, PULL_MAX)) {
      if (isAtEnd || missing() === 0) result = done(undefined);
      else if (performance.now() > untilMs) result = unknown('too many others come again');
      else {
        isAtEnd = true;
        const { answered, reason } = await this.#p.pull(Math.min(most, missing()), came);
        if (!answered) result = unknown(reason ?? 'no answer');
      }
    }
    await Promise.all(others.map((subject) => this.#p.giveBack(subject)));
    return result;
  }

  #end(place: string, answer: Answered | Promise<Answered>): void {
    this.#open.get(place)?.end(answer);
    this.#open.delete(place);
  }
}
