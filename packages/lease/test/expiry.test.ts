import { expect, test } from 'vitest';
import { ExpiryProof, type ExpiryVerdict } from '../src/expiry.ts';
import { Rig } from './rig.ts';

function proofOn(rig: Rig) {
  const verdicts: ExpiryVerdict[] = [];
  const ports = { probe: rig.bucket.open().probe, timers: rig.time };
  const proof = new ExpiryProof(ports, { ttlMs: 30_000, callTimeoutMs: 1_000 }, (v) =>
    verdicts.push(v),
  );
  return { proof, verdicts };
}

test('the proof that rows end does not delay the start, and is told when it is there', async () => {
  const rig = new Rig({ ttlMs: 30_000 });
  const d = rig.daemon('d');
  await d.acquire();
  expect(rig.time.monotonicMs()).toBeLessThan(100);
  expect(d.lease.status().expiry).toBe('pending');
  await rig.time.pass(33_000);
  expect(d.lease.status().expiry).toBe('proved');
});

test('a broker whose clock is set back has kept no key for too long', async () => {
  const rig = new Rig({ ttlMs: 30_000 });
  const d = rig.daemon('d');
  await d.acquire();
  rig.brokerBehindMs = 5_000;
  await rig.time.pass(33_000);
  expect(d.lease.status().expiry).toBe('pending');
  await rig.time.pass(33_000);
  expect(d.lease.status().expiry).toBe('proved');
});

test('nor has one that keeps it behind a row of before its clock was set back', async () => {
  const rig = new Rig({ ttlMs: 30_000 });
  rig.bucket.force(undefined);
  rig.brokerBehindMs = 600_000;
  const { proof, verdicts } = proofOn(rig);
  await proof.start();
  await rig.time.pass(600_000);
  expect(verdicts).toEqual([]);
  await rig.time.pass(100_000);
  expect(verdicts).toEqual(['proved']);
});

test('nor when that row has just been written anew: the broker looks again only later', async () => {
  const rig = new Rig({ ttlMs: 30_000 });
  rig.bucket.force(undefined);
  rig.brokerBehindMs = 600_000;
  const { proof, verdicts } = proofOn(rig);
  await proof.start();
  await rig.time.pass(20_000);
  rig.bucket.force(undefined);
  rig.bucket.expires = false;
  await rig.time.pass(20_000);
  expect(verdicts).toEqual([]);
  await rig.time.pass(33_000); // and this one never does
  expect(verdicts).toEqual(['broken']);
});

test('S97: a bucket that only says that it expires rows is told as broken', async () => {
  const rig = new Rig();
  rig.bucket.expires = false;
  const d = rig.daemon('d');
  await d.acquire();
  await rig.time.pass(5_000);
  expect(d.notices).toContainEqual({ kind: 'expiry', verdict: 'broken' });
});

test('S97: the next start on such a bucket is refused at once', async () => {
  const rig = new Rig();
  rig.bucket.expires = false;
  const first = rig.daemon('first');
  await first.acquire();
  await first.lease.release();
  await rig.time.pass(10_000);
  const asked = rig.time.monotonicMs();
  const second = await rig.daemon('second').acquire();
  expect(second).toMatchObject({ refusal: { kind: 'expiry-broken' } });
  expect(rig.time.monotonicMs() - asked).toBeLessThan(100);
});
