import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { roomBeside, storeSettings } from '../src/store-room.ts';

test('a copy ends before the disk that it shares with others has nothing left', () => {
  let freeBytes = 1_000;
  const requireRoom = roomBeside('/srv/backup', () => freeBytes);
  freeBytes = 100;
  requireRoom();
  freeBytes = 99;
  expect(requireRoom).toThrow(expect.objectContaining({ code: 'resource-exhausted' }));
});

test('the agents count with what they have, or with what a restore will put in its place', () => {
  const store = mkdtempSync(path.join(os.tmpdir(), 'store-'));
  onTestFinished(() => rmSync(store, { recursive: true }));
  for (const [account, bytes] of Object.entries({ AGENTS: 30, VAULT: 5 })) {
    mkdirSync(path.join(store, 'jetstream', account), { recursive: true });
    writeFileSync(path.join(store, 'jetstream', account, '1.blk'), Buffer.alloc(bytes));
  }
  expect(storeSettings(store, 'AGENTS', 10).usedBytes).toEqual({ all: 35, agents: 30 });
  expect(storeSettings(store, 'AGENTS', 100).usedBytes).toEqual({ all: 105, agents: 100 });

  // As an agent may name a consumer.
  const odd = Buffer.concat([Buffer.from(`${store}/jetstream/AGENTS/n`), Buffer.of(0xff)]);
  mkdirSync(odd);
  writeFileSync(Buffer.concat([odd, Buffer.from('/o.dat')]), Buffer.alloc(2));
  expect(storeSettings(store, 'AGENTS').usedBytes).toEqual({ all: 37, agents: 32 });
});

test('nobody looks beside the broker’s files: on a disk of their own lies what only root may read', () => {
  const store = mkdtempSync(path.join(os.tmpdir(), 'store-'));
  onTestFinished(() => rmSync(store, { recursive: true }));
  mkdirSync(path.join(store, 'lost+found'));
  writeFileSync(path.join(store, 'lost+found', '#12'), Buffer.alloc(7));
  expect(storeSettings(store, 'AGENTS').usedBytes).toEqual({ all: 0, agents: 0 });
});
