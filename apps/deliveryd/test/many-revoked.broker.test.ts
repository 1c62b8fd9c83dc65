import { mkdirSync, rmdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { spacePaths } from '@plane3/space';
import { expect, onTestFinished, test } from 'vitest';
import { must, World } from './world.ts';

test('keys are not made, and at last not revoked, before the token outgrows the broker; expired ones make room', async () => {
  const world = await World.start();
  onTestFinished(() => world.stop());
  const [eve, mal] = [await world.agent('eve'), await world.agent('mal')];
  const { revokedFolder } = spacePaths(world.root, 'main');
  mkdirSync(revokedFolder, { recursive: true });
  const revoked = (from: number, to: number, days: number): void => {
    const entry = { account: 'space', expiresAtS: Math.floor(Date.now() / 1_000) + days * 86_400 };
    for (let n = from; n < to; n++) {
      const key = String(n).replace(/\d/g, (d) => 'BCDEFGHIJK'.charAt(Number(d)));
      writeFileSync(path.join(revokedFolder, `U${key.padStart(55, 'A')}`), JSON.stringify(entry));
    }
  };
  const REJECTED = { kind: 'refused', reason: 'too-many-revoked' };
  const add = (actor: string) => world.agents.add({ owner: 'local', actor, read: [], write: [] });

  revoked(20_000, 31_300, -2);
  must(await add('first'));

  revoked(0, 10_499, 20);
  expect(await add('second')).toMatchObject(REJECTED);
  expect(await world.agents.set(eve.lifecycle, { read: [] })).toMatchObject(REJECTED);
  must(await world.agents.retire(eve.lifecycle));
  await expect(world.member(eve)).rejects.toMatchObject({ code: 'credential-refused' });
  expect(await world.agents.retire(mal.lifecycle)).toMatchObject(REJECTED);
  revoked(10_499, 10_510, 20);
  must(await world.agents.retire(eve.lifecycle)); // adds none
});

test('a key is recorded as revoked although another record cannot be read', async () => {
  const world = await World.start();
  onTestFinished(() => world.stop());
  const eve = await world.agent('eve');
  const other = 'U'.padEnd(56, 'A');
  const record = path.join(spacePaths(world.root, 'main').revokedFolder, other);
  mkdirSync(record, { recursive: true });
  await expect(world.agents.revoke(eve.lifecycle)).rejects.toMatchObject({
    code: 'credential-unreadable',
  });
  expect(world.trust.revokedKeys()).toContain(eve.minted.userKey);
  // As the error advises.
  rmdirSync(record);
  writeFileSync(record, '');
  expect(await world.agents.retire(eve.lifecycle)).toMatchObject({ kind: 'done' });
});
