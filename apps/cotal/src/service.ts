import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { type LocatedBroker, locateBroker, runningOf } from '@plane3/broker';
import { ERRORS, type ErrorCode, Plane3Error } from '@plane3/protocol';
import { makeFolders, readMeshRecord, syncFolder } from '@plane3/space';
import type { Context } from './context.ts';
import { followedDaemon } from './daemon-step.ts';
import { lastWords } from './last-words.ts';
import { requireKeys } from './made-before.ts';
import { isListed } from './names-in.ts';
import { printable } from './output.ts';
import { isTemporary, type UnitFacts, unitText, wantedBy } from './service-unit.ts';
import { ownerOf } from './spawn.ts';

const run = promisify(execFile);
const SYSTEMCTL_TIMEOUT_MS = 10_000;
const LINGER_FOLDER = '/var/lib/systemd/linger';

export type Scope = UnitFacts['scope'];

/** What keeps a mesh running, and whether it would come back after a reboot. */
export interface Supervision {
  /** `supervised`: something that is there now starts again what ends. */
  readonly state: 'supervised' | 'not supervised';
  /** Process that follows the mesh in the foreground. */
  readonly pid: number | null;
  /** That process goes on without a daemon, and why the last one ended. */
  readonly no_daemon: { readonly code: ErrorCode; readonly reason: string } | null;
  readonly unit: string | null;
  readonly scope: Scope | null;
  readonly at_boot: boolean;
  /** Why it would not start at boot. */
  readonly reasons: readonly string[];
}

/** Several roots of one host may have spaces of one name. */
function unitName(ctx: Context): string {
  const hash = createHash('sha256').update(`${ctx.root}\0${ctx.space}`).digest('hex').slice(0, 10);
  return `cotal-${ctx.space.replaceAll(/[^A-Za-z0-9_-]/g, '_').slice(0, 32)}-${hash}.service`;
}

function unitFolder(scope: Scope): string {
  if (scope === 'system') return '/etc/systemd/system';
  const config = process.env['XDG_CONFIG_HOME'] || path.join(os.homedir(), '.config');
  return path.join(config, 'systemd', 'user');
}

const unitFile = (ctx: Context, scope: Scope): string =>
  path.join(unitFolder(scope), unitName(ctx));
const enabledLink = (ctx: Context, scope: Scope): string =>
  path.join(unitFolder(scope), `${wantedBy(scope)}.wants`, unitName(ctx));

const scopeOf = (ctx: Context): Scope | undefined =>
  (['system', 'user'] as const).find((scope) => isListed(unitFile(ctx, scope)));

/** Why this unit would not come up by itself after a reboot; it may be enabled all the same. */
function hindrances(ctx: Context, scope: Scope): string[] {
  const { username } = os.userInfo();
  const why: string[] = [];
  if (!isListed(enabledLink(ctx, scope))) why.push('the unit is not enabled');
  if (!existsSync('/run/systemd/system')) why.push('systemd does not run on this machine');
  if (scope === 'user' && !existsSync(path.join(LINGER_FOLDER, username)))
    why.push(
      `user ${username} does not linger, so its units start at a login only: loginctl enable-linger ${username}`,
    );
  if (isTemporary(ctx.root)) why.push(`${ctx.root} is emptied at boot`);
  return why;
}

async function noDaemon(ctx: Context): Promise<Supervision['no_daemon']> {
  if (readMeshRecord(ctx.root, ctx.space)?.mode === 'open') return null;
  if ((await followedDaemon(ctx)).kind !== 'none') return null;
  // One that was killed left its record and no word.
  const said = existsSync(ctx.paths.deliveryPid) ? undefined : lastWords(ctx.paths.deliveryLog);
  return { code: said?.code ?? 'not-serving', reason: said?.text ?? 'killed, or not started yet' };
}

export async function supervision(ctx: Context): Promise<Supervision> {
  const follower = await runningOf(ctx.paths.supervisorPid);
  const scope = scopeOf(ctx);
  const reasons = scope === undefined ? ['no service is installed'] : hindrances(ctx, scope);
  return {
    state: follower !== undefined ? 'supervised' : 'not supervised',
    pid: follower?.pid ?? null,
    no_daemon: follower === undefined ? null : await noDaemon(ctx),
    unit: scope === undefined ? null : unitFile(ctx, scope),
    scope: scope ?? null,
    at_boot: reasons.length === 0,
    reasons,
  };
}

/** Writes and enables the unit. Ends like a part that is missing if it would not start at boot. */
export async function serviceInstall(ctx: Context, scope: Scope): Promise<number> {
  const other = scope === 'system' ? 'user' : 'system';
  if (isListed(unitFile(ctx, other)))
    throw new Plane3Error('already-exists', {
      detail: `this mesh has a unit for the ${other} already: ${unitFile(ctx, other)}`,
      help: 'remove it first: cotal service uninstall',
    });
  const text = unitText(await facts(ctx, scope));
  const file = unitFile(ctx, scope);
  const link = enabledLink(ctx, scope);
  try {
    mkdirSync(path.dirname(link), { recursive: true });
    writeFileSync(file, text, { mode: 0o644, flush: true });
    rmSync(link, { force: true });
    symlinkSync(file, link);
    for (const made of [file, link]) syncFolder(path.dirname(made));
  } catch (cause) {
    throw new Plane3Error('settings-invalid', {
      detail: `cannot write ${file}: ${(cause as NodeJS.ErrnoException).code ?? ''}`,
      help: scope === 'system' ? 'run it as root, or add --user' : 'look at the folder',
      cause,
    });
  }
  await reload(ctx, scope);
  return show(ctx);
}

export async function serviceUninstall(ctx: Context): Promise<void> {
  const scope = scopeOf(ctx);
  const file = scope === undefined ? null : unitFile(ctx, scope);
  if (scope !== undefined && file !== null) {
    rmSync(enabledLink(ctx, scope), { force: true });
    rmSync(file, { force: true });
    await reload(ctx, scope);
  }
  ctx.out.data({ space: ctx.space, removed: file }, () =>
    file === null
      ? 'there was no unit'
      : ctx.out.runnable(`removed  ${file}\nwhat runs goes on until: cotal down`),
  );
}

/** 0 only if the mesh is followed now, has a daemon here or elsewhere, and would come back after a reboot. */
export const serviceStatus = async (ctx: Context): Promise<number> => {
  const code = await show(ctx);
  const { state, no_daemon: none } = await supervision(ctx);
  const hasDaemon = none === null || none.code === 'lease-held';
  return state === 'supervised' && hasDaemon ? code : ERRORS['not-serving'].exitCode;
};

async function show(ctx: Context): Promise<number> {
  const s = await supervision(ctx);
  const start = `systemctl ${s.scope === 'user' ? '--user ' : ''}start ${unitName(ctx)}`;
  const why = s.no_daemon?.reason;
  const now = why === undefined ? s.state : `${s.state}, without a daemon`;
  ctx.out.data({ space: ctx.space, ...s }, () =>
    [
      `now      ${now}${s.pid === null ? '' : `  pid ${s.pid}`}`,
      ...(why === undefined ? [] : [`daemon   ${ctx.out.runnable(printable(why))}`]),
      `unit     ${s.unit ?? ctx.out.runnable('none: cotal service install')}`,
      `at boot  ${s.at_boot ? 'starts' : `does not start: ${s.reasons.join('; ')}`}`,
      ...(s.unit !== null && s.pid === null ? [`start it  ${start}`] : []),
    ].join('\n'),
  );
  return s.at_boot ? 0 : ERRORS['not-serving'].exitCode;
}

/** Throws where a start could never succeed: no keys, no broker, or paths that no unit can name. */
async function facts(ctx: Context, scope: Scope): Promise<UnitFacts> {
  if (readMeshRecord(ctx.root, ctx.space)?.mode === 'auth') requireKeys(ctx);
  const main = process.argv[1];
  if (main === undefined) throw new TypeError('started without a script');
  const script = realpathSync(main);
  if (/[\n\r]/.test(`${ctx.root}${script}`))
    throw new Plane3Error('settings-invalid', { detail: 'a path has a line break in it' });
  if (script.split(path.sep).includes('_npx'))
    throw new Plane3Error('failed-precondition', {
      detail: `${script} lies in a cache that npm may empty`,
      help: 'install the package first: npm install --global @plane3/cotal',
    });
  const broker = await locateBroker();
  const isOwner = statSync(ctx.root).uid === process.getuid?.();
  // The service writes there, as the owner of the root; a sandbox can only open what exists.
  makeFolders(path.dirname(ctx.paths.meshRecord));
  return {
    scope,
    space: ctx.space,
    root: ctx.root,
    // So that the files stay readable for that user.
    user: ownerOf(ctx.root),
    command: [process.execPath, script],
    environment: brokerNamed(broker, isOwner),
  };
}

/** A unit has neither the PATH nor the cache of whoever installs it. */
export function brokerNamed(
  { source, bin }: LocatedBroker,
  isOwner: boolean,
): Readonly<Record<string, string>> {
  if (source === 'npm package' || source === 'node_modules') return {}; // beside this program, and replaced with it
  if (!isOwner && source !== 'PATH' && source !== 'NATS_SERVER_BIN')
    throw new Plane3Error('failed-precondition', {
      detail: `${bin} lies in the cache of another user than the one that the service runs as`,
      help: 'put nats-server on PATH, then the same again',
    });
  return { NATS_SERVER_BIN: bin };
}

/** Where no systemd answers (a container, no session) the unit counts from its next start on. */
async function reload(ctx: Context, scope: Scope): Promise<void> {
  const args = [...(scope === 'user' ? ['--user'] : []), 'daemon-reload'];
  try {
    await run('systemctl', args, { timeout: SYSTEMCTL_TIMEOUT_MS });
  } catch {
    ctx.out.note(`systemctl ${args.join(' ')} was not answered`);
  }
}
