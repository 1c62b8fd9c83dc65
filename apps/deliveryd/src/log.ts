import { fstatSync, statSync } from 'node:fs';
import { type DestinationStream, type Logger, type LoggerOptions, pino } from 'pino';
import pretty from 'pino-pretty';
import { clock } from './host.ts';
import { LogFile } from './log-file.ts';
import { SteadyNoise } from './steady-noise.ts';

export type { Logger } from 'pino';

/** Pino's own numbers. */
const INFO = 30;
const FATAL = 60;

/** What never reaches a log line, wherever an object bears it. */
const SECRET_PATHS = ['creds', 'seed', 'jwt', '*.creds', '*.seed', '*.jwt', 'token', '*.token'];

/**
 * JSON lines on standard error. Every line bears `event` (a stable dotted name), `component` and
 * `space`; never content or secrets.
 */
export function createLogger(o: {
  readonly space: string;
  readonly level: string;
  readonly destination?: DestinationStream;
}): Logger {
  return pino(
    {
      level: o.level,
      base: { space: o.space, pid: process.pid },
      timestamp: pino.stdTimeFunctions.isoTime,
      redact: { paths: SECRET_PATHS, censor: '[redacted]' },
      hooks: { logMethod: folding(new SteadyNoise(clock.monotonicMs)) },
    },
    o.destination ?? dropping(pino.destination({ fd: 2, sync: true })),
  );
}

const quietly =
  <A extends unknown[]>(write: (...args: A) => void) =>
  (...args: A): void => {
    try {
      write(...args);
    } catch {
      // Nobody can be told: the log is where it would be said.
    }
  };

/** For a full disk, or a terminal that is gone. Without `flushSync`, which would try for ever. */
const dropping = (to: DestinationStream): DestinationStream => ({
  write: quietly((line: string) => to.write(line)),
});

/** The log of a host: lines are written in timers and on the way out, where nobody could catch. */
export function neverThrowing(log: Logger): Logger {
  const own = Object.create(log);
  for (const level of ['trace', 'debug', 'info', 'warn', 'error', 'fatal'] as const)
    own[level] = quietly((...args) => Reflect.apply(log[level], log, args));
  own.child = (bindings: object) => neverThrowing(log.child(bindings));
  return own;
}

type LogMethod = NonNullable<NonNullable<LoggerOptions['hooks']>['logMethod']>;

/** Lines that repeat are counted instead; what somebody did (`by`) and last words are all written. */
const folding = (noise: SteadyNoise): LogMethod =>
  function (args, method, level) {
    const facts: unknown = args[0];
    if (level < INFO || level >= FATAL) {
      method.apply(this, args);
      return;
    }
    const { event, component, phase = '', by } = (facts ?? {}) as Record<string, unknown>;
    const unwritten = by === undefined ? noise.admit(`${event} ${component} ${phase}`) : 0;
    if (unwritten === undefined) return;
    if (unwritten > 0) args[0] = { ...(facts as object), unwritten } as never;
    method.apply(this, args);
  };

/**
 * To standard error, and appended to `file`, so that the reason of an end outlives the terminal.
 * The file is bounded: see `LogFile`.
 * Where standard error is that very file already (a detached start) each line is written once.
 */
export function createFileLogger(o: {
  readonly space: string;
  readonly level: string;
  readonly file: string;
}): Logger {
  const toFile = new LogFile(o.file);
  const destination = isStandardError(o.file)
    ? toFile
    : pino.multistream([
        { level: 'trace', stream: toFile },
        { level: 'trace', stream: dropping(terminal()) },
      ]);
  return createLogger({ space: o.space, level: o.level, destination });
}

function isStandardError(file: string): boolean {
  try {
    const [a, b] = [fstatSync(2), statSync(file)];
    return a.ino === b.ino && a.dev === b.dev;
  } catch {
    return false;
  }
}

/** JSON lines, or something for people where a person reads it. */
const terminal = (): DestinationStream =>
  process.stderr.isTTY === true
    ? pretty({ destination: 2, sync: true, ignore: 'pid,space,component,level' })
    : pino.destination({ fd: 2, sync: true });
