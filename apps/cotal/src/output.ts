import { ERRORS, type Plane3Error } from '@plane3/protocol';
import { failureOf } from '@plane3/space';
import type { Ora } from 'ora';
import pc from 'picocolors';
import { located, named, type Place } from './hints.ts';

/** Exit code: nothing of what was asked happened, or was needed. */
export const NOTHING_DONE = 1;

/**
 * The one way to the terminal: standard output is data, standard error is messages. With
 * `--json` data is one JSON value (or one a line, for streams of things) with snake_case keys.
 */
export interface OutputOptions {
  readonly json: boolean;
  readonly quiet: boolean;
  /** Whom the command line names. */
  readonly agent?: string | undefined;
}

type LogLine = (level: 'info' | 'warn', text: string) => void;

/** What takes longer is said to go on. */
const SLOW_MS = 1_000;

export class Output {
  /** Then no command here starts it. */
  isBrokerElsewhere = false;
  readonly #o: OutputOptions;
  #place: Place = {};
  #spinner: Ora | undefined;
  #slow: NodeJS.Timeout | undefined;
  #step = 'working';
  #log: LogLine | undefined;

  constructor(o: OutputOptions) {
    this.#o = o;
  }

  /** Shows at a terminal what goes on, once it has taken a second and until there is a result. */
  working(): void {
    if (this.#o.quiet || this.#o.json || widthOf(process.stderr) === undefined) return;
    this.#slow = setTimeout(async () => {
      // Not before: its patterns for emoji take a fifth of the time of a short command.
      const { default: ora } = await import('ora');
      if (this.#slow === undefined) return;
      this.#spinner = ora({
        text: this.#step,
        stream: process.stderr,
        color: pc.isColorSupported ? 'cyan' : false,
        discardStdin: false,
      }).start();
    }, SLOW_MS);
    this.#slow.unref();
  }

  /** What is being done now, for whoever waits. */
  step(text: string): void {
    this.#step = text;
    if (this.#spinner !== undefined) this.#spinner.text = text;
  }

  /** Nothing goes on any more. */
  rest(): void {
    clearTimeout(this.#slow);
    this.#slow = undefined;
    this.#spinner?.stop();
    this.#spinner = undefined;
  }

  /** A line on standard error; whatever turns there goes on below it. */
  #say(text: string): void {
    const turning = this.#spinner?.isSpinning === true;
    if (turning) this.#spinner?.stop();
    process.stderr.write(`${text}\n`);
    if (turning) this.#spinner?.start();
  }

  get json(): boolean {
    return this.#o.json;
  }

  /** Which mesh the commands are about that are printed from now on. */
  isAbout(place: Place): void {
    this.#place = place;
  }

  /** Advice that left it away would act on the recorded brokers, which were not looked at. */
  restoresAt(server: string): void {
    this.#place = { ...this.#place, server };
  }

  /** The text with every command in it as it has to be typed here. */
  runnable(text: string): string {
    return located(named(text, this.#o.agent), this.#place);
  }

  /** The catalogue's advice for a broker that does not answer is about one's own. */
  repairOf({ code, help }: Plane3Error): string {
    return this.isBrokerElsewhere && code === 'broker-unreachable' && help === ERRORS[code].help
      ? 'start it where it runs, or see to its address and the network'
      : this.runnable(help);
  }

  /** Messages are lines of that log from now on: the manager's standard error is its file, which programs read. */
  logsTo(log: LogLine): void {
    this.#log = log;
  }

  /** A message for the person at the terminal. */
  note(text: string): void {
    if (this.#log !== undefined) this.#log('info', this.runnable(text));
    else if (!this.#o.quiet) this.#say(this.runnable(text));
  }

  /** When the numbers were true that follow, and who says them. */
  asOf(ms: number, source: string): void {
    this.note(`as of ${new Date(ms).toISOString()}, by ${source}`);
  }

  warn(text: string): void {
    if (this.#log !== undefined) this.#log('warn', this.runnable(text));
    else this.#say(`${pc.yellow('warning:')} ${this.runnable(text)}`);
  }

  /** The result of the verb: `value` with --json, else what `human` renders. */
  data(value: unknown, human: () => string): void {
    this.rest();
    process.stdout.write(`${this.#o.json ? jsonLine(value) : human()}\n`);
  }

  /**
   * One of a stream of results; the same line format for every consumer. Answers whether the
   * operating system has taken it: a reader that went away has seen nothing.
   */
  line(value: unknown, human: () => string): Promise<boolean> {
    this.rest();
    const text = `${this.#o.json ? jsonLine(value) : human()}\n`;
    return new Promise((told) => {
      process.stdout.write(text, (error) => told(error == null));
    });
  }
}

/**
 * Columns of a terminal; `undefined`: it is none, or has no size, as under `script` or `expect`. What
 * turns there would clear lines without end.
 */
export const widthOf = (s: { readonly isTTY?: boolean; readonly columns?: number }) =>
  s.isTTY === true && s.columns !== undefined && s.columns > 0 ? s.columns : undefined;

/** What happened, why, and the exact repair; then the exit code that the catalogue documents. */
export function reportFailure(error: unknown, out?: Output): number {
  const e = failureOf(error);
  process.stderr.write(`${pc.red('error:')} ${e.message} [${e.code}]\n`);
  if (e.code === 'defect' && error instanceof Error) process.stderr.write(`${error.stack}\n`);
  process.stderr.write(`${pc.bold('repair:')} ${out?.repairOf(e) ?? e.help}\n`);
  return ERRORS[e.code].exitCode;
}

/** `null` for what is no time. */
export const isoOf = (ms: number | undefined): string | null =>
  ms === undefined || !Number.isFinite(ms) ? null : new Date(ms).toISOString();

export function ago(ms: number): string {
  if (ms < 1_000) return `${Math.max(0, Math.round(ms))} ms`;
  const s = Math.round(ms / 1_000);
  if (s < 120) return `${s} s`;
  const m = Math.round(s / 60);
  return m < 120 ? `${m} min` : `${Math.round(m / 60)} h`;
}

/** What others wrote, for a terminal: control characters cannot move the cursor or change colours. */
export const printable = (text: string): string =>
  text.replace(/(?![\t\n])\p{Cc}/gu, (c) => `\\x${c.charCodeAt(0).toString(16).padStart(2, '0')}`);

/** JSON may hold these as they are, but a terminal obeys U+009B, and Python's `splitlines` ends a line at U+0085 and U+2028. */
const jsonLine = (value: unknown): string =>
  JSON.stringify(value).replace(
    /[\p{Cc}\u2028\u2029]/gu,
    (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
