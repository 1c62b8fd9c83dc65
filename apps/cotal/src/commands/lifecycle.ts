import { type Command, Option } from 'commander';
import type { UpFlags } from '../broker-step.ts';
import { type ClusterFlags, clusterConfig } from '../cluster-config.ts';
import { down } from '../down.ts';
import { runManager } from '../manager.ts';
import { serviceInstall, serviceStatus, serviceUninstall } from '../service.ts';
import { status } from '../status.ts';
import { up } from '../up.ts';
import { duration, type Globals, list, servers, type Tools, whole } from './verb.ts';

/** The mesh as a whole: starting, stopping, looking. */
interface UpOptions
  extends Globals,
    Omit<UpFlags, 'leaseTtlMs' | 'credentialLifetimeMs' | 'timeoutMs'> {
  readonly leaseTtl?: number;
  readonly credsLifetime?: number;
  readonly timeout?: number;
}

export function lifecycleVerbs(p: Command, tools: Tools): void {
  const { verb, context, mesh, setExit } = tools;
  verb(p, 'up', 'start broker, manager and delivery daemon; only what is missing')
    .option('--open', 'open dev mode: no credentials, live only, no daemon')
    .option('--foreground', 'stay; stop everything at Ctrl-C, fail when the daemon ends')
    .option('--wait', "wait for a dead daemon's lease to expire")
    .option('--timeout <s>', 'wait so long until the daemon serves (default: 20s)', duration)
    .option('--port <n>', 'port of the broker (default: the broker picks one)', whole(1, 65_535))
    .option('--lease-ttl <s>', 'time to live of the lease, e.g. 30s', duration)
    .option('--creds-lifetime <s>', 'standing credentials live so long at most, e.g. 12h', duration)
    .addOption(
      new Option('--sync <mode>', 'when the broker syncs to disk').choices(['interval', 'always']),
    )
    .option('--tls-cert <file>', 'certificate of the broker')
    .option('--tls-key <file>', 'its key')
    .option('--tls-ca <file>', 'CA that clients verify it with')
    .option(
      '--tls-name <name>',
      'the name in the certificate (default: localhost, or the host of --server)',
    )
    .option('--tls-first', 'TLS before the broker greets')
    .option('--listen <address>', 'where the broker listens (default: 127.0.0.1)')
    .option('--replicas <n>', 'copies of each stream; on a cluster 2 or more', whole(1))
    .option('--shards <n>', 'of a new space: parts that daemons can share', whole(1, 64))
    .option('--server <url>', 'a broker that runs elsewhere', servers)
    .option('--accept-recreated', 'go on with what was made anew, or with rights that lost changes')
    .action(async (o: UpOptions) =>
      setExit(
        await up(context(o), {
          ...o,
          timeoutMs: o.timeout,
          leaseTtlMs: o.leaseTtl,
          credentialLifetimeMs: o.credsLifetime,
        }),
      ),
    );
  verb(p, 'cluster-config <folder>', 'configurations for brokers that keep a new space together')
    .requiredOption('--node <host[:port]>', 'where each broker listens', list)
    .addOption(
      new Option('--sync <mode>', 'as of cotal up (default: always)').choices([
        'interval',
        'always',
      ]),
    )
    .option('--tls-cert <files>', 'certificate of all brokers, or one for each', list)
    .option('--tls-key <files>', 'the key to each', list)
    .option('--tls-ca <file>', 'CA that brokers and clients verify them with')
    .option('--tls-first', 'TLS before a broker greets its clients')
    .action((folder: string, o: Globals & ClusterFlags) => clusterConfig(context(o), folder, o));
  verb(p, 'down', 'stop daemon, manager and broker, in this order')
    .option('--keep-broker', 'leave the broker running')
    .action(async (o: Globals & { keepBroker?: boolean }) =>
      setExit(await down(context(o), { keepBroker: o.keepBroker === true })),
    );
  verb(p, 'status', 'what serves, since when, why not; exit 0 only when all is well').action(
    async (o: Globals) => setExit(await status(mesh(o))),
  );
  serviceVerbs(p, tools);
  verb(p, 'manager', 'renew the standing credentials, in the foreground').action(
    async (o: Globals) => {
      const stop = new AbortController();
      // Not `once`: while a record is written `signal-exit` listens too, and kills if it is left alone.
      for (const s of ['SIGTERM', 'SIGINT'] as const) process.on(s, () => stop.abort());
      await runManager(context(o), stop.signal);
      // A dial of a silent broker would keep the process until `down` kills it.
      process.exit();
    },
  );
}

function serviceVerbs(p: Command, { verb, place, setExit }: Tools): void {
  const service = p.command('service').description('a systemd unit that keeps the mesh running');
  verb(service, 'install', 'write and enable the unit; says if it would not start at boot')
    .addOption(new Option('--user', "a unit of this user's own systemd").conflicts('system'))
    .option('--system', 'a unit of the machine (default for root)')
    .action(async (o: Globals & { user?: boolean; system?: boolean }) => {
      const isSystem = o.system === true || (o.user !== true && process.getuid?.() === 0);
      setExit(await serviceInstall(place(o), isSystem ? 'system' : 'user'));
    });
  verb(service, 'uninstall', 'remove the unit; what runs goes on').action(async (o: Globals) =>
    serviceUninstall(place(o)),
  );
  verb(
    service,
    'status',
    'what keeps the mesh running, and whether a reboot brings it back',
  ).action(async (o: Globals) => setExit(await serviceStatus(place(o))));
}
