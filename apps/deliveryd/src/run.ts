import { existsSync, fstatSync, readFileSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { ERRORS, isPlane3Error, Plane3Error, thrownText } from '@plane3/protocol';
import { failureOf, spacePaths, writeSecretFile } from '@plane3/space';
import { Command, CommanderError } from 'commander';
import { keepSmall } from './collection.ts';
import { type Delivery, startDelivery } from './delivery.ts';
import { createFileLogger, createLogger, type Logger } from './log.ts';
import { resolveMesh } from './mesh.ts';
import { ProcessRecord } from './process-record.ts';
import { resolveSettings, type Settings, type SettingsInput, sharesSpace } from './settings.ts';

/** After the first signal the daemon has this long; then it goes without asking further. */
const SHUTDOWN_MAX_MS = 5_000;
const STOP_SIGNALS: readonly NodeJS.Signals[] = ['SIGTERM', 'SIGINT', 'SIGHUP'];

function parse(argv: readonly string[]): { flags: SettingsInput; file: string | undefined } {
  const c = new Command('deliveryd')
    .description('The delivery daemon of a space, in the foreground.')
    .option('--space <name>', 'the space to serve')
    .option('--server <url>', 'broker address (default: the mesh record)')
    .option('--tls', 'demand TLS')
    .option('--tls-ca <file>', 'demand TLS, with this CA')
    .option('--creds <file>', 'credential for the space account')
    .option('--vault-creds <file>', 'credential for the vault account')
    .option('--root <dir>', 'folder that holds .cotal')
    .option('--shards <n>', 'how many shards the space has; its first daemon fixes it')
    .option('--shard <list>', 'those to serve, such as 0,2 (default: all but --standby)')
    .option('--standby <list>', 'those to take over when nobody serves them')
    .option('--http <host:port>', 'live, ready, status, metrics and a status page')
    .option('--on-recreated <what>', 'a channel stream made anew: refuse or restart')
    .option('--log-level <level>', 'trace, debug, info, warn or error')
    .option('--config <file>', 'settings as JSON')
    .exitOverride()
    .configureOutput({ writeErr: (s) => process.stderr.write(s) });
  c.parse([...argv], { from: 'user' });
  const { config, ...flags } = c.opts<Record<string, unknown>>();
  return {
    flags,
    file: typeof config === 'string' ? config : process.env['DELIVERYD_CONFIG'] || undefined,
  };
}

/**
 * Runs until a signal or a fatal state; answers the exit code. Never exits the process itself. `unsaid`:
 * the place of a daemon that is told none.
 */
export async function runDeliveryd(
  argv: readonly string[],
  unsaid: (said: SettingsInput) => SettingsInput = () => ({ root: process.cwd() }),
): Promise<number> {
  let settings: Settings;
  let log: Logger;
  try {
    const { flags, file } = parse(argv);
    settings = resolveSettings({ flags, env: process.env, file, unsaid });
    const paths = spacePaths(settings.root, settings.space);
    // A mistyped root or space is refused before a log is left there.
    if (!existsSync(paths.meshRecord)) resolveMesh(settings);
    log = createFileLogger({
      space: settings.space,
      level: settings.logLevel,
      file: paths.deliveryLog,
    });
  } catch (e) {
    return reportStartFailure(e);
  }
  try {
    return await serve(settings, log);
  } catch (e) {
    return logFailure(log, e, sharesSpace(settings));
  } finally {
    log.flush();
  }
}

/** The last line; answers the exit code. */
function logFailure(log: Logger, e: unknown, isOneOfSeveral = false): number {
  const error = failureOf(e);
  const also =
    isOneOfSeveral && (error.code === 'store-recreated' || error.code === 'rights-lost')
      ? '; start each further daemon once with --on-recreated restart'
      : '';
  log.fatal(
    {
      event: 'daemon.exit',
      code: error.code,
      exit: error.exitCode,
      reason: error.message,
      context: error.context,
      ...(error.code === 'defect' ? { stack: e instanceof Error ? e.stack : thrownText(e) } : {}),
    },
    `${error.message}; repair: ${error.help}${also}`,
  );
  return error.exitCode;
}

async function serve(settings: Settings, log: Logger): Promise<number> {
  const paths = spacePaths(settings.root, settings.space);
  const record = new ProcessRecord(paths, settings);
  const stop = armSignals(log);
  const stopCollecting = keepSmall();
  let access = { remove: () => {} };
  try {
    const { space } = settings;
    const delivery = await startDelivery({
      settings,
      log,
      stopRequested: stop.first,
      onHeld: (incarnation) => record.write({ incarnation, space }),
    });
    access = tellHttpAccess(paths.deliveryHttp, delivery.http, log);
    const drained = delivery.drained.then(() => 'drained' as const);
    const ended = await Promise.race([stop.first, delivery.ended, drained]);
    stop.hurry();
    await delivery.close();
    if (isPlane3Error(ended)) throw ended;
    if (ended === 'drained') log.info({ event: 'daemon.exit', exit: 0 }, 'drained by an operator');
    else log.info({ event: 'daemon.exit', exit: 0, signal: ended }, 'stopped by a signal');
    return 0;
  } catch (e) {
    if (!stop.asked || !isPlane3Error(e) || e.code !== 'cancelled') throw e;
    const why = await stop.first;
    if (isPlane3Error(why)) throw why;
    log.info({ event: 'daemon.exit', exit: 0, signal: why }, 'stopped by a signal at its start');
    return 0;
  } finally {
    stopCollecting();
    access.remove();
    await record.remove();
    stop.disarm();
  }
}

const ACCESS_LOOK_MS = 1_000;

/** Whoever may read the space's credentials may look: address and token lie beside them. */
function tellHttpAccess(
  file: string,
  http: Delivery['http'],
  log: Logger,
): { readonly remove: () => void } {
  if (http === undefined) return { remove: () => {} };
  const { url, token } = http;
  const text = `${JSON.stringify({ url, token, page: `${url}/#${token}` })}\n`;
  writeSecretFile(file, text);
  log.info({ event: 'http.listening', component: 'http', url }, `status page: see ${file}`);
  const isMine = (): boolean => existsSync(file) && readFileSync(file, 'utf8') === text;
  // Another daemon of this root overwrites it, and removes it at its end.
  const timer = setInterval(() => {
    try {
      if (!existsSync(file) && existsSync(dirname(file))) writeSecretFile(file, text);
    } catch {
      // Delivery does without it; the next look tries again.
    }
  }, ACCESS_LOOK_MS).unref();
  return {
    remove: () => {
      clearInterval(timer);
      if (isMine()) rmSync(file, { force: true }); // a successor may be there already
    },
  };
}

interface SignalStop {
  /** Resolves with the first signal, or with the fault that nobody caught. */
  readonly first: Promise<NodeJS.Signals | Plane3Error>;
  /** Whether `first` has resolved. */
  readonly asked: boolean;
  /** From now on the orderly stop has its bounded time. A signal starts it by itself. */
  hurry(): void;
  disarm(): void;
}

/**
 * First signal: an orderly stop. Second: now. Armed before anything is claimed. What nobody caught
 * stops the daemon in order too, so that its lease is free and its log names the reason.
 */
function armSignals(log: Logger): SignalStop {
  let signals = 0;
  let asked = false;
  let late: NodeJS.Timeout | undefined;
  let tell: (s: NodeJS.Signals | Plane3Error) => void = () => {};
  const first = new Promise<NodeJS.Signals | Plane3Error>((ok) => {
    tell = (why) => {
      asked = true;
      ok(why);
    };
  });
  const force = (exit: number): void => {
    log.fatal({ event: 'daemon.exit', exit }, 'ended before the orderly stop was complete');
    process.exit(exit);
  };
  const hurry = (): void => {
    late ??= setTimeout(() => force(ERRORS['timed-out'].exitCode), SHUTDOWN_MAX_MS).unref();
  };
  const onSignal = (s: NodeJS.Signals): void => {
    if (++signals > 1) force(ERRORS['timed-out'].exitCode);
    hurry();
    tell(s);
  };
  const onFault = (cause: unknown): void => {
    const stack = cause instanceof Error ? cause.stack : thrownText(cause);
    log.fatal({ event: 'daemon.fault', stack }, 'nobody caught a fault');
    hurry();
    tell(new Plane3Error('defect', { cause }));
  };
  for (const s of STOP_SIGNALS) process.on(s, onSignal);
  process.on('uncaughtException', onFault);
  return {
    first,
    get asked() {
      return asked;
    },
    hurry,
    disarm: () => {
      clearTimeout(late);
      for (const s of STOP_SIGNALS) process.off(s, onSignal);
      process.off('uncaughtException', onFault);
    },
  };
}

function reportStartFailure(e: unknown): number {
  if (e instanceof CommanderError) return e.exitCode === 0 ? 0 : ERRORS.usage.exitCode;
  // After a detached start that file is the log, where `up` and `status` look for the reason.
  if (fstatSync(2).isFile()) return logFailure(createLogger({ space: '', level: 'fatal' }), e);
  const error = failureOf(e);
  process.stderr.write(`error: ${error.message} [${error.code}]\nrepair: ${error.help}\n`);
  return error.exitCode;
}
