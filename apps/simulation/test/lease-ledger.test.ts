import { bucketStream, bucketSubject, leaseKey, spaceNames } from '@plane3/protocol';
import { expect, test } from 'vitest';
import type { Stored } from '../src/broker/shelf.ts';
import { Process } from '../src/host/process.ts';
import { DirectLedger } from '../src/world/direct-ledger.ts';
import { LeaseLedger } from '../src/world/lease-ledger.ts';
import { Ledger } from '../src/world/ledger.ts';
import { LossLedger } from '../src/world/loss-ledger.ts';

const names = spaceNames('main');
const row = { subject: bucketSubject(names.buckets.lease, leaseKey(0)), body: Buffer.from('{}') };

// Seed 100234382: a connection brought the display copy of a daemon long after it had stopped.
test.each([
  ['former', 1],
  ['holder', 0],
] as const)('a late display copy changes no verdict on what the %s sends', (who, violations) => {
  const found: unknown[] = [];
  const ledger = new Ledger({
    names,
    vault: 'vault',
    windowEntries: 1,
    losses: new LossLedger(1, () => 0),
    direct: new DirectLedger(() => 0),
    onViolation: (v) => found.push(v),
  });
  const write = (by: Process, account: string, atMs: number): void => {
    ledger.leases.writing(by, atMs);
    ledger.stored(bucketStream(names.buckets.lease), row as Stored, account);
  };
  const daemons = { former: new Process('former'), holder: new Process('holder') };
  write(daemons.former, 'vault', 1);
  write(daemons.holder, 'vault', 2);
  write(daemons.former, 'space', 3);
  ledger.acted(daemons[who], 'a membership', 4);
  expect(found).toHaveLength(violations);
});

test('a holder that a step of the broker’s clock has ousted is excused for one time to live', () => {
  const leases = new LeaseLedger();
  const former = new Process('former');
  leases.mayEndEarly(1, 4_000);
  for (const by of [former, new Process('holder')]) {
    leases.writing(by, 2);
    leases.stored(row.subject);
  }
  expect(leases.acted(former, 'a membership', 4_001)).toBeUndefined();
  expect(leases.acted(former, 'a membership', 4_002)).toBeDefined();
});
