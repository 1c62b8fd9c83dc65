import { readdir, readFile, readlink } from 'node:fs/promises';
import { type AddressInfo, createConnection, createServer } from 'node:net';

const GREETING_TIMEOUT_MS = 1_000;
/** A closed port says so at once. A first packet that is lost is sent again after a second. */
const CONNECT_TIMEOUT_MS = 2_500;
/** `INFO {…}` of a broker is a few hundred bytes; more without a line end is none. */
const GREETING_BYTES_MAX = 64 << 10;

/** Whether somebody else listens on that address; told by the kernel's code, never by a text. */
export const isPortTaken = async (host: string, port: number): Promise<boolean> =>
  (await whyNotThere(host, port)) === 'EADDRINUSE';

/** Whether this machine has that address, and not another one. */
export const isAddressHere = async (host: string): Promise<boolean> =>
  (await whyNotThere(host, 0)) !== 'EADDRNOTAVAIL';

/** One that nobody listens on just now. */
export function freePort(host: string): Promise<number> {
  return new Promise((ok, no) => {
    const server = createServer().once('error', no);
    server.listen({ host, port: 0, exclusive: true }, () => {
      const { port } = server.address() as AddressInfo;
      server.close(() => ok(port));
    });
  });
}

function whyNotThere(host: string, port: number): Promise<string | undefined> {
  return new Promise((ok) => {
    const server = createServer();
    server.once('error', (e: NodeJS.ErrnoException) => ok(e.code));
    server.listen({ host, port, exclusive: true }, () => server.close(() => ok(undefined)));
  });
}

/** Whether a broker greets there. Sends nothing, so it leaves no failed login behind. */
export function isGreeted(host: string, port: number): Promise<boolean> {
  return new Promise((ok) => {
    const socket = createConnection({ host, port });
    let text = '';
    const end = (isBroker: boolean): void => {
      clearTimeout(late);
      socket.destroy();
      ok(isBroker);
    };
    const late = setTimeout(() => end(false), GREETING_TIMEOUT_MS);
    socket.setEncoding('utf8');
    socket.once('error', () => end(false));
    socket.once('close', () => end(false));
    socket.on('data', (chunk: string) => {
      text += chunk;
      if (text.includes('\n') || text.length > GREETING_BYTES_MAX) end(text.startsWith('INFO {'));
    });
  });
}

/** Whether anybody accepts connections there; says nothing about who. */
export function isReached(host: string, port: number): Promise<boolean> {
  return new Promise((ok) => {
    const socket = createConnection({ host, port });
    const end = (reached: boolean): void => {
      clearTimeout(late);
      socket.destroy();
      ok(reached);
    };
    // In a process that was kept waiting, timers run before it hears of a connection that is long there.
    const late = setTimeout(() => setImmediate(end, false), CONNECT_TIMEOUT_MS);
    socket.once('connect', () => end(true));
    socket.once('error', () => end(false));
  });
}

export interface Listener {
  readonly pid: number;
  readonly executable: string;
  /** Its command line; empty if the system does not tell it. */
  readonly args: readonly string[];
}

/** Who listens on a TCP port, where the system tells it (Linux, own processes or root). */
export async function listenerOf(port: number): Promise<Listener | undefined> {
  const inodes = new Set([
    ...(await listeningInodes('/proc/net/tcp', port)),
    ...(await listeningInodes('/proc/net/tcp6', port)),
  ]);
  if (inodes.size === 0) return undefined;
  for (const name of await readdir('/proc').catch(() => [])) {
    if (!/^\d+$/.test(name)) continue;
    if (!(await holdsOne(name, inodes))) continue;
    const executable = await readlink(`/proc/${name}/exe`).catch(() => '');
    const line = await readFile(`/proc/${name}/cmdline`, 'utf8').catch(() => '');
    return { pid: Number(name), executable, args: line.split('\0').filter((a) => a !== '') };
  }
  return undefined;
}

const STATE_LISTEN = '0A';

async function listeningInodes(table: string, port: number): Promise<readonly string[]> {
  const text = await readFile(table, 'utf8').catch(() => '');
  const wanted = port.toString(16).toUpperCase().padStart(4, '0');
  return text.split('\n').flatMap((line) => {
    const f = line.trim().split(/\s+/);
    const isOurs = f[1]?.endsWith(`:${wanted}`) === true && f[3] === STATE_LISTEN;
    return isOurs && f[9] !== undefined ? [f[9]] : [];
  });
}

async function holdsOne(pid: string, inodes: ReadonlySet<string>): Promise<boolean> {
  const fds = await readdir(`/proc/${pid}/fd`).catch(() => []);
  for (const fd of fds) {
    const to = await readlink(`/proc/${pid}/fd/${fd}`).catch(() => '');
    const inode = /^socket:\[(\d+)\]$/.exec(to)?.[1];
    if (inode !== undefined && inodes.has(inode)) return true;
  }
  return false;
}
