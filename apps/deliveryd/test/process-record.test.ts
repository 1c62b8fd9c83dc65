import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { identify, ownIdentity, runningOf, writePidRecord } from '@plane3/broker';
import { spacePaths } from '@plane3/space';
import { expect, onTestFinished, test } from 'vitest';
import { ProcessRecord, recordedDaemons } from '../src/process-record.ts';

test.each([
  ['serves all shards', undefined, [], false, true, false],
  ['was started by hand and may replace the other', [1], [0], false, true, true],
  ['was started by hand for shards of its own', [1], [], false, false, true],
  ['was started by up for shards of its own', [1], [], true, true, false],
])(
  'the record of a running daemon, and one that %s',
  async (_, shard, standby, isOfUp, takes, isAside) => {
    const paths = spacePaths(mkdtempSync(path.join(tmpdir(), 'record-')), 'main');
    onTestFinished(() => rmSync(paths.root, { recursive: true }));
    mkdirSync(path.dirname(paths.deliveryPid));
    await writePidRecord(paths.deliveryPid, (await identify(process.ppid)) ?? expect.unreachable());
    if (isOfUp) await writePidRecord(paths.deliveryStartingPid, await ownIdentity());
    const record = new ProcessRecord(paths, { shard, standby });
    await record.write({ incarnation: 'one', space: 'main' });
    rmSync(paths.deliveryStartingPid, { force: true }); // as `up` does once it serves
    await record.write({ incarnation: 'two', space: 'main' });
    expect(await recordedDaemons(paths.deliveryPid)).toMatchObject([
      { incarnation: 'two', isAside },
    ]);
    expect((await runningOf(paths.deliveryPid))?.pid).toBe(takes ? process.pid : process.ppid);
    await record.remove();
  },
);
