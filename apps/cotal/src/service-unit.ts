import path from 'node:path';

export interface UnitFacts {
  /** `system`: starts at boot as `user`. `user`: belongs to that user's own systemd. */
  readonly scope: 'system' | 'user';
  readonly space: string;
  readonly root: string;
  readonly user: string;
  /** Program and leading arguments that run this very command line. */
  readonly command: readonly string[];
  /** Environment that a start needs beside the unit's own: where the broker is. */
  readonly environment: Readonly<Record<string, string>>;
}

/**
 * Nothing that needs a name space of its own: whether a user's systemd can make one depends on the
 * machine, and where it cannot the unit would not start. Node compiles at run time, so memory may be
 * made executable; processes are proved by /proc, so all of it stays visible.
 */
const HARDENING = [
  'UMask=0077',
  'NoNewPrivileges=yes',
  'LockPersonality=yes',
  'RestrictRealtime=yes',
  'RestrictSUIDSGID=yes',
  // The broker lists its addresses by netlink.
  'RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK',
  'SystemCallArchitectures=native',
  'SystemCallFilter=@system-service @pkey',
  'SystemCallErrorNumber=EPERM',
];

const SYSTEM_HARDENING = [
  'CapabilityBoundingSet=',
  'AmbientCapabilities=',
  'PrivateDevices=yes',
  'ProtectClock=yes',
  'ProtectControlGroups=yes',
  'ProtectHome=read-only',
  'ProtectHostname=yes',
  'ProtectKernelLogs=yes',
  'ProtectKernelModules=yes',
  'ProtectKernelTunables=yes',
  'ProtectSystem=strict',
  'RemoveIPC=yes',
  'RestrictNamespaces=yes',
  // The broker holds the data: under memory pressure others go first.
  'OOMScoreAdjust=-500',
];

/** What a system empties at boot, and what a private one would hide. */
export const isTemporary = (folder: string): boolean => /^\/(var\/)?tmp(\/|$)/.test(folder);

/**
 * One unit for the whole mesh: `up --foreground` follows broker, manager and daemon, starts them
 * again within limits and ends with their exit code. Only that process is signalled; it stops the others in order.
 */
export function unitText(f: UnitFacts): string {
  const cotal = path.join(f.root, '.cotal');
  const args = ['up', '--foreground', '--wait', '--space', f.space, '--root', f.root];
  const isSystem = f.scope === 'system';
  const lines = [
    '[Unit]',
    `Description=${plain(`Agent mesh of space ${f.space}`)}`,
    ...(isSystem
      ? ['After=network-online.target time-sync.target', 'Wants=network-online.target']
      : []),
    // What keeps the mesh from starting, as a broker elsewhere that is away, may last for hours.
    'StartLimitIntervalSec=0',
    '',
    '[Service]',
    'Type=exec',
    `ExecStart=${[...f.command, ...args].map((word) => quoted(word)).join(' ')}`,
    ...Object.entries(f.environment).map(([k, v]) => `Environment=${quoted(`${k}=${v}`, false)}`),
    ...(isSystem ? [`User=${plain(f.user)}`] : []),
    'Restart=on-failure',
    'RestartSec=15',
    'KillMode=mixed',
    'TimeoutStopSec=75',
    'OOMPolicy=continue',
    'LimitNOFILE=65536',
    ...HARDENING,
    ...(isSystem ? SYSTEM_HARDENING : []),
    ...(isSystem ? [`ReadWritePaths=${quoted(cotal, false)}`] : []),
    ...(isSystem && !isTemporary(f.root) ? ['PrivateTmp=yes'] : []),
    '',
    '[Install]',
    `WantedBy=${wantedBy(f.scope)}`,
  ];
  return `${lines.join('\n')}\n`;
}

export const wantedBy = (scope: UnitFacts['scope']): string =>
  scope === 'system' ? 'multi-user.target' : 'default.target';

/** `%` begins a specifier everywhere. */
const plain = (text: string): string => text.replaceAll('%', '%%');

/** One word of a setting, whatever is in it; `$` begins a variable in a command line only. */
function quoted(word: string, isCommand = true): string {
  const text = plain(word).replaceAll('\\', '\\\\').replaceAll('"', '\\"');
  return `"${isCommand ? text.replaceAll('$', '$$$$') : text}"`;
}
