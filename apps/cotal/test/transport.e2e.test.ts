import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { fileURLToPath } from 'node:url';
import { spaceNames } from '@plane3/protocol';
import {
  type MeshRecord,
  mint,
  readMeshRecord,
  spacePaths,
  TrustStore,
  writeMeshRecord,
} from '@plane3/space';
import { makeCertificates, runProgram, startNats, startRelay } from '@plane3/testkit';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { killRecorded, Mesh } from './cli.ts';
import { type Listener, listen } from './listener.ts';

/** A refusal comes within 5 s of the dial; the rest is the start of a program on a busy machine. */
const REFUSED_MAX_MS = 5_000 + 25_000;
/** What a client sends only when it presents a credential, and how a token begins. */
const CREDENTIAL = /CONNECT.*eyJ/;

/**
 * What connections sent outside of TLS records (type 20 to 23, version, length in two bytes). Inside of
 * them any text may stand by chance, as the head of a token once did.
 */
function inClear(connections: readonly string[]): string {
  const behindRecords = (sent: string): string => {
    let at = 0;
    while (sent.charCodeAt(at) >= 20 && sent.charCodeAt(at) <= 23)
      at += 5 + sent.charCodeAt(at + 3) * 256 + sent.charCodeAt(at + 4);
    return sent.slice(at);
  };
  return connections.map(behindRecords).join('');
}

const good = makeCertificates();
const tlsFlags = (c = good): string[] => [
  ...['--tls-cert', c.certFile, '--tls-key', c.keyFile, '--tls-ca', c.caFile],
];
const recordOf = (mesh: Mesh): MeshRecord => readMeshRecord(mesh.root, 'main') as MeshRecord;

interface End {
  readonly code: number | null;
  readonly text: string;
  readonly tookMs: number;
}

/** Runs the daemon until it serves (then it is stopped) or ends by itself. */
async function deliver(mesh: Mesh, ...flags: string[]): Promise<End> {
  const fromMs = performance.now();
  const d = mesh.start('deliver', '--space', 'main', ...flags);
  const ready = d.waitFor(/daemon\.ready/).then(
    () => d.signal('SIGTERM'),
    () => {}, // it ended without
  );
  const { code } = await d.exit();
  await ready;
  return { code, text: d.lines.join('\n'), tookMs: performance.now() - fromMs };
}

async function example(name: string, ...args: string[]) {
  const file = fileURLToPath(new URL(`../../../examples/${name}.mjs`, import.meta.url));
  const program = runProgram(file, args);
  const { code } = await program.exit();
  return { code, text: program.stdout + program.stderr };
}

/** Both post on a channel of their own; the bare one says nothing to a broker that it cannot trust. */
async function expectExamplesToPost(mesh: Mesh): Promise<void> {
  const rights = ['--read', 'shown', '--write', 'shown'];
  const { creds } = await mesh.ok<{ creds: string }>('agent', 'add', 'sam', ...rights);
  const file = `${mesh.root}/sam.json`;
  await mesh.ok('agent', 'export', 'sam', '--to', file);
  const ended = (code: number, text: string) => ({ code, text: expect.stringContaining(text) });
  expect(await example('3-agent', mesh.root, creds, 'shown', 'one')).toEqual(ended(0, 'post '));
  expect(await example('5-bare-agent', file, 'shown', 'two')).toEqual(ended(0, '"seq":'));

  const sam = JSON.parse(readFileSync(file, 'utf8'));
  writeFileSync(file, JSON.stringify({ ...sam, tls: { ...sam.tls, server_name: 'another' } }));
  const misled = await example('5-bare-agent', file, 'shown', 'three');
  expect(misled).toEqual(ended(1, 'ERR_TLS_CERT_ALTNAME_INVALID'));
  expect(misled.text).not.toContain('→');
}

describe('a mesh that demands TLS', () => {
  const mesh = new Mesh();
  beforeAll(async () => {
    await mesh.ok('up', '--lease-ttl', '20s', ...tlsFlags());
  });
  afterAll(() => mesh.end());

  it('S90: a bare up starts a killed daemon over TLS again', async () => {
    await mesh.ok('status');
    await killRecorded(spacePaths(mesh.root, 'main').deliveryPid);
    await mesh.ok('up');
    const relay = await startRelay(recordOf(mesh).ports.client);
    const before = recordOf(mesh);
    await mesh.ok('status');
    try {
      writeMeshRecord(mesh.root, { ...before, server: relay.url });
      await mesh.ok('status');
      expect(relay.accepted).toBeGreaterThan(0);
      expect(inClear(relay.capturedApart('toServer'))).toBe('');
    } finally {
      writeMeshRecord(mesh.root, before);
      await relay.stop();
    }
  });

  it('I48: without its record it does not come back in clear, and can be told again', async () => {
    const { transport, server, ports } = recordOf(mesh);
    const { meshRecord, brokerPid } = spacePaths(mesh.root, 'main');
    const port = ['--port', String(ports.client)];
    rmSync(meshRecord);
    await mesh.ok('down');
    for (const flags of [[], port, ['--open', ...tlsFlags()]]) {
      const up = await mesh.run('up', ...flags);
      expect([up.code, up.stderr]).toEqual([9, expect.stringContaining('--tls-cert')]);
      expect([meshRecord, brokerPid].filter((file) => existsSync(file))).toEqual([]);
    }
    await mesh.ok('up', '--lease-ttl', '20s', ...port, ...tlsFlags());
    expect(recordOf(mesh)).toMatchObject({ transport, server });
  });

  it('an exported agent acts from another folder, with nothing but its file', async () => {
    await mesh.ok('agent', 'add', 'gus', '--read', 'team', '--write', 'team');
    const shared = `${mesh.root}/shared`;
    mkdirSync(shared);
    chmodSync(shared, 0o755);
    const file = `${shared}/gus.json`;
    await mesh.ok('agent', 'export', 'gus', '--to', file);
    expect(statSync(file).mode & 0o077).toBe(0);
    expect(statSync(shared).mode & 0o777).toBe(0o755);
    const there = new Mesh();
    await there.ok('agent', 'import', file);
    expect(await there.ok('post', 'team', 'from afar', '--as', 'gus')).toMatchObject({ seq: 1 });
    // What lies there would be taken across for what was asked for.
    const again = await mesh.run('agent', 'export', 'gus', '--to', file);
    expect([again.code, again.stderr]).toEqual([1, expect.stringContaining('--to FILE')]);
    // Whoever does there what is done where the mesh was made is told the way, and makes no other mesh.
    for (const verb of [['agent', 'renew', 'gus'], ['doctor'], ['up'], ['service', 'install']]) {
      const told = await there.run(...verb);
      const hint = `agent export ${verb.includes('gus') ? 'gus' : 'NAME'}`;
      expect([told.code, told.stderr]).toEqual([7, expect.stringContaining(hint)]);
    }

    // The mesh has another address and another authority since: a newer file says so.
    const moved = `${shared}/moved.json`;
    const { port } = new URL(recordOf(mesh).server);
    await mesh.ok('agent', 'export', 'gus', '--to', moved, '--server', `nats://localhost:${port}`);
    const { caFile = '' } = { ...recordOf(there).transport } as { caFile?: string };
    copyFileSync(makeCertificates().caFile, caFile);
    await there.ok('agent', 'import', moved);
    expect(await there.ok('post', 'team', 'once more', '--as', 'gus')).toMatchObject({ seq: 2 });

    // An agent of another mesh of that name has no place beside it: their addresses differ.
    const names = spaceNames('main');
    const trust = await new TrustStore(`${shared}/other`).create('main');
    const lifecycle = { owner: 'local', actor: 'eve', uid: 'e'.repeat(26) };
    const args = { allowSubscribe: [], allowPublish: [] };
    const { creds } = await mint({ trust, names, profile: 'agent', args, lifecycle });
    const eve = {
      ...JSON.parse(readFileSync(file, 'utf8')),
      lifecycle: `local.eve.${lifecycle.uid}`,
      creds,
      server: 'nats://x:1',
    };
    writeFileSync(`${shared}/eve.json`, JSON.stringify(eve));
    const refused = await there.run('agent', 'import', `${shared}/eve.json`);
    expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining('--root DIR')]);
    expect(await there.ok('post', 'team', 'still', '--as', 'gus')).toMatchObject({ seq: 3 });
    rmSync(there.root, { recursive: true });
  });

  it('the examples of agents work with it', () => expectExamplesToPost(mesh));

  it('a restore without the certificate leaves no keys behind, and can be done again', async () => {
    const folder = `${mesh.root}/backup`;
    const before = recordOf(mesh);
    writeMeshRecord(mesh.root, { ...before, listen: '192.0.2.1' }); // as of another machine
    await mesh.ok('backup', folder);
    writeMeshRecord(mesh.root, before);
    const there = new Mesh();
    renameSync(good.certFile, `${good.certFile}.away`);
    const refused = await there.run('restore', folder);
    renameSync(`${good.certFile}.away`, good.certFile);
    expect([refused.code, refused.stderr]).toEqual([8, expect.stringContaining('same command')]);
    expect(existsSync(spacePaths(there.root, 'main').trustFile)).toBe(false);
    await there.ok('restore', folder);
    expect(new URL(recordOf(there).server).hostname).toBe('127.0.0.1');
    rmSync(there.root, { recursive: true });
  });

  it('S95: an agent elsewhere is told which part serves, by the word of each', async () => {
    const there = new Mesh();
    const file = `${mesh.root}/ida.json`;
    await mesh.ok('agent', 'add', 'ida', '--read', 'team');
    await mesh.ok('agent', 'export', 'ida', '--to', file);
    await there.ok('agent', 'import', file);
    const part = (state: string) => ({ state });
    const manager = part('unknown');
    const serving = { state: 'serving', broker: part('serving'), daemon: part('serving'), manager };
    expect(await there.ok('status')).toMatchObject(serving);
    await mesh.ok('down', '--keep-broker');
    const down = await there.run('status', '--json');
    expect(down.code).toBe(3);
    expect(down.json()).toMatchObject({ ...serving, state: 'down', daemon: part('down') });
    expect(down.stdout).not.toContain(mesh.root); // neither path nor process of the other host
    await mesh.ok('up');
    rmSync(there.root, { recursive: true });
  });

  it('S88: the daemon dials what the record says; a contradicting address is refused undialled', async () => {
    const other = await listen({ greets: true });
    const refused = await deliver(mesh, '--server', `nats://127.0.0.1:${other.port}`);
    expect(refused.code).toBe(9);
    expect(refused.text).toContain('contradicts the mesh record');
    expect(other.accepted).toBe(0);
    await other.stop();
  });

  it('S91: a daemon with the wrong authority says which check failed', async () => {
    await mesh.ok('down', '--keep-broker');
    const end = await deliver(mesh, '--tls-ca', makeCertificates().caFile);
    expect(end.code).toBe(8);
    expect(end.text).toMatch(/UNABLE_TO_VERIFY|UNABLE_TO_GET_ISSUER|SELF_SIGNED|CERT_SIGNATURE/);
    expect(end.tookMs).toBeLessThan(REFUSED_MAX_MS);
  });

  it('S90: a listener in clear on the port of the broker hears no credential byte', async () => {
    await mesh.ok('down');
    const { port } = new URL(recordOf(mesh).server);
    const fake = await listen({ greets: true, port: Number(port) });
    const end = await deliver(mesh);
    expect(end.code).toBe(8);
    expect(end.tookMs).toBeLessThan(REFUSED_MAX_MS);
    const up = await mesh.run('up');
    expect(up.code).toBe(1);
    expect(up.stderr).toContain('[port-in-use]');
    expect(fake.accepted).toBeGreaterThan(0);
    expect(inClear(fake.heard)).toBe('');
    await fake.stop();
  });

  it('S88, S154: a broker that is away is named, within bounds', async () => {
    await mesh.ok('down');
    const end = await deliver(mesh);
    expect(end.code).toBe(3);
    expect(end.text).toContain(recordOf(mesh).server);
    expect(end.tookMs).toBeLessThan(REFUSED_MAX_MS);
  });
});

it.each([
  ['expired', makeCertificates({ days: -1 }), undefined, /expired at/],
  ['for another host', makeCertificates({ host: 'elsewhere' }), undefined, /not for localhost but/],
  ['of another authority', makeCertificates(), good.caFile, /no authority in/],
])('S91: a certificate that is %s is refused before a broker is started', async (_, c, ca, why) => {
  const mesh = new Mesh();
  const up = await mesh.run('up', ...tlsFlags({ ...c, caFile: ca ?? c.caFile }));
  expect(up.code, up.stderr).toBe(8);
  expect(up.stderr).toMatch(why);
  const paths = spacePaths(mesh.root, 'main');
  expect(existsSync(paths.brokerPid) || existsSync(paths.brokerLog)).toBe(false);
  await mesh.end();
});

describe('a broker that says nothing, or no', () => {
  const mesh = new Mesh();
  beforeAll(async () => {
    await mesh.ok('up', '--lease-ttl', '20s');
    await mesh.ok('down', '--keep-broker');
  });
  afterAll(() => mesh.end());

  it('S154: one connection at a time is tried, and the wait is bounded', async () => {
    const silent: Listener = await listen({ greets: false });
    const before = recordOf(mesh);
    writeMeshRecord(mesh.root, { ...before, server: `nats://127.0.0.1:${silent.port}` });
    const end = await deliver(mesh);
    writeMeshRecord(mesh.root, before);
    expect(end.code).toBe(3);
    expect(end.text).toContain(`127.0.0.1:${silent.port}`);
    expect(end.tookMs).toBeLessThan(REFUSED_MAX_MS);
    expect(silent.mostOpen).toBe(1);
    await silent.stop();
  });

  it('S154: a wrong credential ends the start at once and is named', async () => {
    const other = new Mesh();
    await other.ok('up');
    const foreign = spacePaths(other.root, 'main').credential('delivery-vault');
    const end = await deliver(mesh, '--vault-creds', foreign);
    expect(end.code).toBe(7);
    expect(end.text).toContain('the broker refuses the credential');
    expect(end.tookMs).toBeLessThan(REFUSED_MAX_MS);
    await other.end();
  });
});

describe('S156: what the record says and what the broker does', () => {
  const mesh = new Mesh();
  let config: string;
  beforeAll(async () => {
    await mesh.ok('up', '--lease-ttl', '20s', '--tls-first', ...tlsFlags());
    await mesh.ok('down');
    config = readFileSync(spacePaths(mesh.root, 'main').brokerConfig, 'utf8');
  });
  afterAll(() => mesh.end());

  const first = 'handshake_first: true';
  const BROKERS = {
    plain: (c: string) => c.replace(/tls \{[^}]*\}/, ''),
    'TLS after the greeting': (c: string) => c.replace(first, ''),
    'TLS first': (c: string) => c,
    'TLS first, or after a wait': (c: string) => c.replace(first, 'handshake_first: "1500ms"'),
  };
  const tls = { kind: 'tls', caFile: good.caFile, serverName: 'localhost' } as const;
  const RECORDS = {
    plain: { kind: 'plain' },
    'TLS after the greeting': tls,
    'TLS first': { ...tls, handshakeFirst: true },
  } as const;
  const SERVED = new Set([
    'plain/plain',
    'TLS after the greeting/TLS after the greeting',
    'TLS first/TLS first',
    'TLS first, or after a wait/TLS first',
    'TLS first, or after a wait/TLS after the greeting',
  ]);

  it.each(Object.keys(BROKERS) as (keyof typeof BROKERS)[])('broker: %s', async (name) => {
    const before = recordOf(mesh);
    const nats = await startNats({
      config: BROKERS[name](config),
      jetstream: false,
      port: before.ports.client,
    });
    try {
      for (const [recorded, transport] of Object.entries(RECORDS)) {
        const relay = await startRelay(nats.port);
        writeMeshRecord(mesh.root, { ...before, server: relay.url, transport });
        const cell = `${name}/${recorded}`;
        const end = await deliver(mesh);
        const isServed = SERVED.has(cell);
        expect(end.code, `${cell}: ${end.text}`).toBe(isServed ? 0 : 8);
        if (!isServed) {
          expect(end.text, cell).toContain('the transport is not as the mesh demands it');
          expect(end.tookMs, cell).toBeLessThan(REFUSED_MAX_MS);
        }
        const said = inClear(relay.capturedApart('toServer'));
        if (cell === 'plain/plain') expect(said).toMatch(CREDENTIAL);
        else expect(said, cell).toBe('');
        await relay.stop();
      }
    } finally {
      writeMeshRecord(mesh.root, before);
      await nats.stop();
    }
  });

  it('S93: neither the daemon’s watch nor any verb leaves a failed login or handshake', async () => {
    await mesh.ok('up');
    for (let i = 0; i < 4; i++) await mesh.ok('status');
    await mesh.ok('up');
    const log = readFileSync(spacePaths(mesh.root, 'main').brokerLog, 'utf8');
    const meant = /system service import .* import forms a cycle$/; // ADR 104
    expect(log.split('\n').filter((l) => l.includes('[ERR]') && !meant.test(l))).toEqual([]);
  });

  it('the examples of agents work where TLS comes first', () => expectExamplesToPost(mesh));
});
