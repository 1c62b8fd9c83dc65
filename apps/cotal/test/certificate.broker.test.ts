import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { connect, createServer } from 'node:tls';
import { type Certificates, makeCertificates } from '@plane3/testkit';
import { expect, test } from 'vitest';
import { certificatesAlone, certificatesIn, checkCertificate } from '../src/certificate.ts';

async function isTakenByClient(c: Certificates): Promise<boolean> {
  const server = createServer({ cert: readFileSync(c.certFile), key: readFileSync(c.keyFile) });
  server.on('secureConnection', (s) => s.on('error', () => {}));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const client = connect({
    port,
    host: '127.0.0.1',
    servername: 'localhost',
    ca: readFileSync(c.caFile),
  });
  const isTaken = await once(client, 'secureConnect').then(
    () => true,
    () => false,
  );
  client.destroy();
  server.close();
  return isTaken;
}

test.each([
  [{}, undefined],
  [{ trusted: ['root'] }, undefined],
  [{ trusted: ['intermediate', 'root'] }, undefined],
  [{ purpose: 'clientAuth,serverAuth' }, undefined],
  [{ days: -1 }, /expired at/],
  [{ trusted: ['intermediate'] }, /no root/],
  [{ purpose: 'clientAuth' }, /not for servers/],
  [{ purpose: 'anyExtendedKeyUsage' }, /not for servers/],
] as const)('a certificate of %j is judged as a client does', async (wishes, why) => {
  const made = makeCertificates(wishes);
  const check = () => checkCertificate({ ...made, name: 'localhost' });
  expect(await isTakenByClient(made)).toBe(why === undefined);
  if (why === undefined) await check();
  else await expect(check()).rejects.toThrow(why);
});

test('of a CA file every certificate that a client takes is handed on, and nothing else', () => {
  const { caFile, keyFile } = makeCertificates();
  const plain = readFileSync(caFile, 'utf8');
  const all = plain + plain.replaceAll('CERTIFICATE', 'TRUSTED CERTIFICATE');
  writeFileSync(caFile, readFileSync(keyFile, 'utf8') + all);
  expect(certificatesAlone(caFile)).toBe(all);
  expect(certificatesIn(all)).toHaveLength(2);
});
