import { LOG_EVENTS } from '@plane3/deliveryd';
import { pause } from '@plane3/link';
import pc from 'picocolors';
import { type Context, requireReadable } from './context.ts';
import { FollowedFile } from './followed-file.ts';
import { tailOf } from './last-words.ts';
import { printable } from './output.ts';

export const LOG_PARTS = ['daemon', 'manager', 'broker'] as const;
export type LogPart = (typeof LOG_PARTS)[number];

const LOOK_MS = 250;
/** The end of each log that is looked through for the last lines. */
const TAIL_BYTES = 4 << 20;

const LEVELS: Readonly<Record<number, string>> = {
  10: 'trace',
  20: 'debug',
  30: 'info',
  40: pc.yellow('warn'),
  50: pc.red('error'),
  60: pc.red('fatal'),
};
/** Said by the line's place or by its head. */
const SHOWN = new Set(['level', 'time', 'msg', 'event', 'space', 'pid', 'component']);

export interface LogsFlags {
  /** Absent: daemon and manager together, by their times. */
  readonly part?: LogPart;
  readonly last: number;
  readonly follow: boolean;
}

type Parse = typeof parsed;

interface Line {
  readonly text: string;
  readonly atMs: number;
}

/** What the programs of this mesh have written down, the newest last. */
export async function logs(ctx: Context, f: LogsFlags, stop: AbortSignal): Promise<void> {
  const files = filesOf(ctx, f.part);
  const followed = f.follow ? files.map((file) => new FollowedFile(file)) : [];
  // The broker writes no JSON but what it quotes of agents, line breaks and all.
  const parse: Parse = f.part === 'broker' ? () => undefined : parsed;
  const show = (text: string): Promise<boolean> => {
    const line = parse(text);
    return ctx.out.line(line ?? { msg: text }, () =>
      line === undefined ? printable(text) : humanLine(line),
    );
  };
  const lines = files.flatMap((file) => linesOf(file, f.last, parse));
  lines.sort((a, b) => a.atMs - b.atMs);
  for (const { text } of lines.slice(-f.last)) if (!(await show(text))) return;
  for (const file of lines.length === 0 ? files : []) requireReadable(file);
  if (lines.length === 0) ctx.out.note(`nothing is logged yet: ${files.join(', ')}`);
  while (f.follow && !stop.aborted) {
    for (const file of followed) for (const text of file.read()) if (!(await show(text))) return;
    await pause(LOOK_MS, stop);
  }
  for (const file of followed) file.close();
}

function filesOf({ paths }: Context, part: LogPart | undefined): string[] {
  const all = { daemon: paths.deliveryLog, manager: paths.managerLog, broker: paths.brokerLog };
  return part === undefined ? [all.daemon, all.manager] : [all[part]];
}

/** The last lines of a log, of its predecessor too where it has just been moved aside. */
function linesOf(file: string, last: number, parse: Parse): Line[] {
  const own = splitLines(tailOf(file, TAIL_BYTES));
  const before = own.length < last ? splitLines(tailOf(`${file}.1`, TAIL_BYTES)) : [];
  let atMs = 0;
  return [...before, ...own].slice(-last).map((text) => {
    // A line without a time belongs to the one before it.
    atMs = Date.parse(String(parse(text)?.['time'] ?? '')) || atMs;
    return { text, atMs };
  });
}

const splitLines = (text: string): string[] => text.split('\n').filter((l) => l !== '');

function parsed(text: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null ? { ...value } : undefined;
  } catch {
    return undefined; // what a program wrote before its log was open
  }
}

function humanLine(line: Readonly<Record<string, unknown>>): string {
  const rest = Object.entries(line)
    .filter(([name]) => !SHOWN.has(name))
    .map(([name, v]) => `${name}=${typeof v === 'string' ? v : JSON.stringify(v)}`);
  const event = String(line['event'] ?? '');
  const said = String(line['msg'] ?? '');
  // Some lines only repeat their event: what it means is in the catalogue.
  const text = event.endsWith(said) ? (LOG_EVENTS[event] ?? said) : said;
  const head = [printable(String(line['time'] ?? '')), LEVELS[Number(line['level'])] ?? ''];
  return [...head, printable(`${event}  ${text}`), pc.dim(printable(rest.join(' ')))]
    .join('  ')
    .trimEnd();
}
