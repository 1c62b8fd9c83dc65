import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { spacePaths } from '@plane3/space';
import { expect, onTestFinished, test } from 'vitest';
import { Mesh } from './cli.ts';

/** Loaded before the program: notes each try to open a file. `strace` is not everywhere, nor allowed. */
const TRACER = `
const fs = require('node:fs');
const { resolve } = require('node:path');
const { fileURLToPath } = require('node:url');
const trace = fs.openSync(resolve(__dirname, 'opened.' + process.pid), 'a');
for (const api of [fs, fs.promises])
  for (const name of Object.keys(api).filter((n) => /^(open|readFile|copyFile|cp|link)/.test(n))) {
    const real = api[name];
    api[name] = (file, ...rest) => {
      fs.writeSync(trace, resolve(file instanceof URL ? fileURLToPath(file) : String(file)) + '\\n');
      return real(file, ...rest);
    };
  }
require('node:module').syncBuiltinESMExports();
`;
/** Of an account or an operator; a credential holds that of a user. */
const SIGNING_SEED = /\bS[AO][A-Z2-7]{56}\b/;

test('from its start to its end the daemon opens no file with a key that signs credentials', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  const tracer = path.join(mesh.root, 'tracer.cjs');
  writeFileSync(tracer, TRACER);
  const up = `NODE_OPTIONS='--require "${tracer}"' cotal up --root '${mesh.root}'`;
  expect(await mesh.type(up)).toBe(0);
  const { daemon } = await mesh.ok<{ daemon: { pid: number } }>('status');
  await mesh.ok('agent', 'add', 'bob', '--read', 'team', '--write', 'team');
  await mesh.ok('join', 'team', '--as', 'bob');
  await mesh.ok('post', 'team', 'hello', '--as', 'bob');
  await mesh.ok('creds', 'renew');
  await mesh.ok('agent', 'retire', 'bob');
  await mesh.ok('down');

  const filesOf = (trace: string) => [
    ...new Set(readFileSync(path.join(mesh.root, trace), 'utf8').split('\n')),
  ];
  const signs = (file: string) =>
    file.startsWith(mesh.root) &&
    statSync(file, { throwIfNoEntry: false })?.isFile() === true &&
    SIGNING_SEED.test(readFileSync(file, 'utf8'));
  const paths = spacePaths(mesh.root, 'main');
  const opened = filesOf(`opened.${daemon.pid}`);
  expect(opened).toContain(paths.credential('delivery'));
  expect(opened.filter((f) => f.startsWith(paths.authFolder) || signs(f))).toEqual([]);
  // The trace does show it of those who mint.
  const traces = readdirSync(mesh.root).filter((name) => name.startsWith('opened.'));
  expect(traces.flatMap(filesOf).filter(signs)).toContain(paths.trustFile);
});
