import { spacePaths } from '@plane3/space';
import { expect, onTestFinished, test } from 'vitest';
import { credentialState } from '../src/credentials.ts';
import { Mesh } from './cli.ts';

test('a rotated $SYS pair lives no longer than --creds-lifetime', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  await mesh.ok('up', '--creds-lifetime', '1h');
  await mesh.ok('creds', 'rotate-sys');
  for (const name of ['membership-observer', 'connection-evictor'] as const) {
    const { expiresAtMs } = await credentialState(spacePaths(mesh.root, 'main'), name, Date.now());
    expect(expiresAtMs).toBeLessThanOrEqual(Date.now() + 3_601_000);
  }
});
