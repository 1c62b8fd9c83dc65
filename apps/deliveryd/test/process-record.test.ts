import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { identify, ownIdentity, runningOf, writePidRecord } from '@plane3/broker';
import { spacePaths } from '@plane3/space';
import { expect, onTestFinished, test } from 'vitest';
import { ProcessRecord } from '../src/process-record.ts';

test.each([
  ['may replace the other', false, false, true],
  ['was started by hand for shards of its own', true, false, false],
  ['was started by up for shards of its own', true, true, true],
])('the record of a running daemon, and one that %s', async (_, replacesNobody, isOfUp, takes) => {
  const paths = spacePaths(mkdtempSync(path.join(tmpdir(), 'record-')), 'main');
  onTestFinished(() => rmSync(paths.root, { recursive: true }));
  mkdirSync(path.dirname(paths.deliveryPid));
  await writePidRecord(paths.deliveryPid, (await identify(process.ppid)) ?? expect.unreachable());
  if (isOfUp) await writePidRecord(paths.deliveryStartingPid, await ownIdentity());
  const record = new ProcessRecord(paths, { replacesNobody });
  await record.write({ incarnation: 'one', space: 'main' });
  expect((await runningOf(paths.deliveryPid))?.pid).toBe(takes ? process.pid : process.ppid);
  await record.remove();
});
