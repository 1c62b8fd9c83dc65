// Three brokers as `cotal cluster-config` writes them, and the command that it prints (ADR 125).
import { once } from 'node:events';
import { appendFileSync, copyFileSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { connect } from 'node:tls';
import { TrustStore } from '@plane3/space';
import { makeCertificates, type NatsProc, startNats } from '@plane3/testkit';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { certificateTerm } from '../src/certificate.ts';
import { ROUTE_PORT_ABOVE } from '../src/cluster-config.ts';
import { meshOf, openContext } from '../src/context.ts';
import { endingCertificate } from '../src/doctor/certificates.ts';
import { Output } from '../src/output.ts';
import { lastingPort, Mesh } from './cli.ts';

const mesh = new Mesh();
const { certFile, keyFile, caFile } = makeCertificates({ host: '127.0.0.1' });
const brokers: NatsProc[] = [];
const ofNode = (n: number, file = ''): string => path.join(mesh.root, 'it', `node-${n}`, file);

beforeAll(async () => {
  appendFileSync(caFile, readFileSync(path.join(path.dirname(caFile), 'root.key')));
  const ports = await Promise.all([1, 2, 3].map(() => lastingPort(ROUTE_PORT_ABOVE)));
  const nodes = ports.map((port) => `127.0.0.1:${port}`).join();
  const tls = ['--tls-cert', certFile, '--tls-key', keyFile, '--tls-ca', caFile, '--tls-first'];
  const told = await mesh.run(
    'cluster-config',
    'it',
    '--node',
    nodes,
    '--sync',
    'interval',
    ...tls,
  );
  expect(told.code, told.stderr).toBe(0);
  for (const [i, port] of ports.entries()) {
    const cwd = ofNode(i + 1);
    const config = readFileSync(path.join(cwd, 'nats-server.conf'), 'utf8');
    brokers.push(await startNats({ config, cwd, port: Number(port), jetstream: false }));
  }
  expect(await mesh.type(/^then: (.*)$/m.exec(told.stdout)?.[1] ?? 'false')).toBe(0);
});
afterAll(async () => {
  await mesh.run('down');
  for (const broker of brokers) await broker.stop();
  await mesh.end();
});

test('a post reaches its member', async () => {
  await mesh.ok('channel', 'set', 'team', '--class', 'durable');
  await mesh.ok('agent', 'add', 'amy', '--read', 'team');
  await mesh.ok('agent', 'add', 'bob', '--read', 'team', '--write', 'team');
  await mesh.ok('join', 'team', '--as', 'amy');
  await mesh.ok('post', 'team', 'hello', '--as', 'bob');
  expect(await mesh.mail('amy', '--wait', '20s')).toMatchObject([{ text: 'hello' }]);
});

test('a broker says nothing in clear to another, and nothing to one without a certificate', async () => {
  for (const { port } of brokers) {
    const ca = readFileSync(caFile);
    const stranger = connect({ host: '127.0.0.1', port: port + ROUTE_PORT_ABOVE, ca });
    const heard = await once(stranger, 'data').then(String, (e: NodeJS.ErrnoException) => e.code);
    stranger.destroy();
    expect(heard).toBe('ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED');
  }
});

test('an exported agent gets the authority, and not its key', async () => {
  const file = path.join(mesh.root, 'amy.json');
  await mesh.ok('agent', 'export', 'amy', '--to', file);
  for (const handedOut of [file, ofNode(1, 'ca.pem')])
    expect(readFileSync(handedOut, 'utf8').match(/BEGIN (CERTIFICATE|.*?PRIVATE KEY)/g)).toEqual([
      'BEGIN CERTIFICATE',
    ]);
});

test('doctor knows when the certificates end, and names the one broker whose own has expired', async () => {
  const out = new Output({ json: true, quiet: true });
  const here = meshOf(openContext({ root: mesh.root, space: 'main' }, out));
  const ending = await endingCertificate(here, new TrustStore(mesh.root).open('main'));
  // Its authority was made first, and for as long.
  expect(ending?.untilMs).toBe(certificateTerm(caFile)?.untilMs);

  const expired = makeCertificates({ host: '127.0.0.1', days: -1 });
  appendFileSync(caFile, readFileSync(expired.caFile));
  copyFileSync(expired.certFile, ofNode(2, 'broker.pem'));
  copyFileSync(expired.keyFile, ofNode(2, 'broker.key'));
  await brokers[1]?.reload(readFileSync(ofNode(2, 'nats-server.conf'), 'utf8'));
  const { code, stdout } = await mesh.run('doctor');
  expect(stdout).toContain(`the certificate of ${brokers[1]?.url} has expired`);
  expect(code).not.toBe(0);
});
