import { Plane3Error } from '@plane3/protocol';
import type { SpacePaths } from './layout.ts';
import { AGENTS_NOTE, agentsBytesMax } from './store-bytes.ts';
import { ACCOUNTS, type Trust } from './trust.ts';

/** Room for a CONNECT line with a token that names many channels (wire contract section 4). */
export const CONTROL_LINE_BYTES_MAX = 65_536;
/** The `max_payload` of a broker of ours: headers and body of one message. */
export const PAYLOAD_BYTES_MAX_DEFAULT = 1_048_576;
/**
 * How long the broker's log gets before it is moved aside. Whoever starts the broker has to say the same:
 * it reads a configuration anew only where both agree.
 */
export const BROKER_LOG_BYTES_MAX = 16 << 20;

export interface ServerTls {
  readonly certFile: string;
  readonly keyFile: string;
  /** Clients never trust the greeting before the handshake; needs clients set the same way. */
  readonly handshakeFirst?: boolean;
}

export interface ServerSettings {
  readonly host?: string;
  /** -1: the broker chooses and writes it into the ports folder. */
  readonly port: number;
  readonly payloadBytesMax?: number;
  /** Keep it well below the files that the broker may open. Default: 65,536. */
  readonly connectionsMax?: number;
  /** `always`: every acknowledgement waits for the disk. Default: the broker's interval. */
  readonly sync?: 'interval' | 'always';
  /** Default: three quarters of what is free on the disk when the broker starts. */
  readonly storeBytesMax?: number;
  /** What the store takes now, and the agents' account of it. Default: nothing. */
  readonly usedBytes?: { readonly all: number; readonly agents: number };
  readonly tls?: ServerTls;
  /** One of several brokers that keep a space together; absent: the only one. */
  readonly node?: ClusterNode;
}

export interface ClusterNode {
  /** Unlike those of the others. */
  readonly name: string;
  /** `HOST:PORT` for the other brokers. */
  readonly listen: string;
  /** `HOST:PORT` of every other broker. */
  readonly routes: readonly string[];
  /** Who does not know it cannot join: a broker of the cluster sees everything. */
  readonly password: string;
  /** Both ends of a route show theirs, and verify the other's by `caFile`. Absent: routes are in clear. */
  readonly tls?: { readonly certFile: string; readonly keyFile: string; readonly caFile: string };
}

/**
 * The configuration of a broker of a space. Authenticated: operator mode with a full
 * resolver, whose folder takes revocations that are pushed later; the preloaded tokens never
 * replace newer ones there. `trust` undefined is open dev mode: no credentials, one account.
 */
export async function serverConfig(
  paths: Pick<SpacePaths, 'key' | 'jetStreamFolder' | 'resolverFolder'>,
  trust: Trust | undefined,
  settings: ServerSettings,
): Promise<string> {
  const { storeBytesMax, usedBytes, tls } = settings;
  const ofAgents = storeBytesMax && agentsBytesMax(storeBytesMax, usedBytes);
  const lines = [
    `server_name: ${quoted(settings.node?.name ?? `cotal-${paths.key}`)}`,
    `host: ${quoted(settings.host ?? '127.0.0.1')}`,
    `port: ${settings.port}`,
    `max_control_line: ${CONTROL_LINE_BYTES_MAX}`,
    ...(settings.connectionsMax === undefined
      ? []
      : [`max_connections: ${settings.connectionsMax}`]),
    'logfile_max_num: 3', // moved aside
    `log_size_limit: ${BROKER_LOG_BYTES_MAX}`,
    `max_payload: ${settings.payloadBytesMax ?? PAYLOAD_BYTES_MAX_DEFAULT}`,
    'jetstream {',
    // Or an acknowledgement, aimed at the API by the reply of a post, would be taken for a purge.
    '  strict: true',
    `  store_dir: ${quoted(paths.jetStreamFolder)}`,
    ...(storeBytesMax === undefined
      ? []
      : [`  max_file_store: ${storeBytesMax}`, `  ${AGENTS_NOTE}: ${ofAgents}`]),
    ...(settings.sync === 'always' ? ['  sync_interval: always'] : []),
    '}',
    ...(settings.node === undefined ? [] : clusterLines(settings.node, paths.key)),
    ...(tls ? tlsLines(tls, tls.handshakeFirst ? 'handshake_first: true' : undefined) : []),
    ...(trust === undefined
      ? []
      : await trustLines(trust, paths.resolverFolder, ofAgents, settings.node)),
  ];
  return `${lines.join('\n')}\n`;
}

function clusterLines({ listen, routes, password, tls }: ClusterNode, key: string): string[] {
  return [
    'cluster {',
    `  name: ${quoted(`cotal-${key}`)}`,
    `  listen: ${quoted(listen)}`,
    `  authorization { user: node, password: ${quoted(password)} }`,
    `  routes: [${routes.map((r) => quoted(`nats-route://node:${password}@${r}`)).join(', ')}]`,
    ...(tls ? tlsLines(tls, `ca_file: ${quoted(tls.caFile)}`).map((line) => `  ${line}`) : []),
    '}',
  ];
}

function tlsLines(tls: ServerTls, further: string | undefined): string[] {
  return [
    'tls {',
    `  cert_file: ${quoted(tls.certFile)}`,
    `  key_file: ${quoted(tls.keyFile)}`,
    ...(further === undefined ? [] : [`  ${further}`]),
    '}',
  ];
}

/** The default of two seconds refuses clients of a machine that is merely busy. */
const CREDENTIAL_WAIT_S = 10;
/** So long a broker that was away lets in who was revoked meanwhile; by default a minute. */
const TOKENS_COMPARED_EVERY_S = 1;

async function trustLines(
  trust: Trust,
  resolverFolder: string,
  ofAgents: number | undefined,
  node: ClusterNode | undefined,
): Promise<string[]> {
  const preload: string[] = [];
  for (const account of ACCOUNTS) {
    const jwt = await trust.accountJwt(account, { agentsBytesMax: ofAgents });
    preload.push(`  ${trust.accountKey(account)}: ${quoted(jwt)}`);
  }
  return [
    `authorization { timeout: ${CREDENTIAL_WAIT_S} }`,
    `operator: ${quoted(trust.operatorJwt)}`,
    `system_account: ${trust.accountKey('system')}`,
    'resolver {',
    '  type: full',
    `  dir: ${quoted(resolverFolder)}`,
    // Nobody may take an account away over the wire; stopping the broker does.
    '  allow_delete: false',
    // All accounts are preloaded. For one that an agent makes up, a worker of the API would wait 2 s (ADR 84).
    '  timeout: "1us"',
    ...(node === undefined ? [] : [`  interval: "${TOKENS_COMPARED_EVERY_S}s"`]),
    '}',
    'resolver_preload {',
    ...preload,
    '}',
  ];
}

/** A string of the configuration language: nothing in it is taken for a variable or a bare word. */
function quoted(text: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: exactly these end a line or a string
  if (/[\u0000-\u001f\u007f]/.test(text))
    throw new Plane3Error('settings-invalid', {
      detail: 'control characters in a broker setting',
      context: { text },
    });
  return `"${text.replaceAll('\\', '\\\\').replaceAll('"', '\\"')}"`;
}
