import { mkdirSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import path from 'node:path';
import { Broker } from './broker.ts';
import { Disk } from './disk.ts';

/**
 * The simulated broker as a program, with those arguments of nats-server that tests give it. So the
 * contract suites run against it unchanged, and it cannot drift from the real one. A configuration file
 * is not read: its accounts and rights are tried on real brokers only.
 */
export function runBroker(args: readonly string[]): void {
  const value = (name: string): string | undefined =>
    args.includes(name) ? args[args.indexOf(name) + 1] : undefined;
  const clock = {
    wallMs: () => Date.now(),
    after: (ms: number, run: () => void) => {
      const timer = setTimeout(run, ms);
      return () => clearTimeout(timer);
    },
  };
  const broker = new Broker({ clock, random: Math.random });
  const folder = value('-sd');
  const disk = folder === undefined ? undefined : new Disk(folder, broker.account('$G'));
  disk?.read();
  const server = createServer((socket) => {
    socket.setNoDelay(true);
    const connection = broker.accept({
      write: (bytes) => {
        disk?.write();
        socket.write(bytes);
      },
      close: () => void socket.end(),
    });
    socket.on('data', (piece: Buffer) => broker.receive(connection, piece));
    socket.on('error', () => socket.destroy());
    socket.on('close', () => connection.end());
  });
  const host = value('-a') ?? '127.0.0.1';
  server.listen(Math.max(0, Number(value('-p') ?? 0)), host, () => {
    const { port } = server.address() as AddressInfo;
    const dir = value('--ports_file_dir');
    if (dir === undefined) return;
    mkdirSync(dir, { recursive: true });
    const ports = { nats: [`nats://${host}:${port}`] };
    writeFileSync(path.join(dir, `simulated_${process.pid}.ports`), JSON.stringify(ports));
  });
}
