import { Plane3Error } from '@plane3/protocol';
import { type Command, Option } from 'commander';
import { backup } from '../backup/backup.ts';
import { type RestoreFlags, restore } from '../backup/restore.ts';
import { evict, liveness } from '../connection-verbs.ts';
import { listCreds, renewCreds, rotateSystem } from '../creds-verbs.ts';
import { type Globals, servers, type Tools } from './verb.ts';

/** What the system says of a folder that somebody named is no defect of ours. */
async function usable<T>(work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (e) {
    if (!(e instanceof Error && 'syscall' in e && 'path' in e)) throw e;
    throw new Plane3Error('settings-invalid', { detail: e.message, help: 'name another folder' });
  }
}

/** Connections and the credentials of this host's own programs. */
export function hostVerbs(p: Command, { verb, context, mesh, setExit }: Tools): void {
  verb(p, 'liveness <principal>', 'whether it is connected: live, gone or unknown').action(
    async (name: string, o: Globals) => setExit(await liveness(mesh(o), name)),
  );
  verb(p, 'evict <principal>', 'end its connections, and look again')
    .option('--revoke', 'make its credentials useless first, so that it stays out')
    .option('--dry-run', 'only say how many')
    .action(async (name: string, o: Globals & { revoke?: boolean; dryRun?: boolean }) => {
      // Who is connected, and nothing else, is what an eviction would end.
      if (o.dryRun === true) setExit(await liveness(mesh(o), name));
      else setExit(await evict(mesh(o), name, { revoke: o.revoke === true }));
    });
  verb(p, 'backup <folder>', 'every stream and bucket and the keys, while the mesh runs').action(
    async (folder: string, o: Globals) => usable(backup(mesh(o), folder)),
  );
  verb(p, 'restore <folder>', 'bring back from a backup what the mesh has lost')
    .option('--older', 'back to its state, whatever came after it')
    .addOption(
      new Option('--keep-posts', 'hand newer posts over by its memberships and rights').conflicts(
        'older',
      ),
    )
    .option('--server <url>', 'where its brokers elsewhere are now', servers)
    .option('--dry-run', 'only compare')
    .action(async (folder: string, o: Globals & RestoreFlags) =>
      setExit(await usable(restore(context(o), folder, o))),
    );
  const creds = p.command('creds').description('standing credentials of this host');
  verb(creds, 'list', 'when each ends, and who renews them (default)', true).action(
    async (o: Globals) => setExit(await listCreds(mesh(o))),
  );
  verb(creds, 'renew', 'sign all of them again now').action(async (o: Globals) =>
    renewCreds(mesh(o)),
  );
  verb(creds, 'rotate-sys', 'a new $SYS pair under a new key, on the running mesh').action(
    async (o: Globals) => rotateSystem(mesh(o)),
  );
}
