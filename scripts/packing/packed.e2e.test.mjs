// What a release publishes, as somebody gets it who has nothing else of this repository: an empty
// project installs the packages, compiles against their types and runs the examples.
import { execFile } from 'node:child_process';
import {
  copyFileSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { makeDir, runProgram } from '../../packages/testkit/src/index.ts';
import { blocks } from '../docs/blocks.mjs';
import { faultsOf, packAll } from './pack.mjs';
import { startRegistry } from './registry.mjs';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const EXAMPLES = path.join(ROOT, 'examples');
const COTAL = 'node_modules/@plane3/cotal/bin/cotal.mjs';
const DEVELOPMENT = ['typescript', '@types/node'];

/** Each case starts dozens of programs: 10 s on a quiet machine, minutes on a busy one. */
vi.setConfig({ testTimeout: 240_000 });

const project = makeDir('project');
const env = { NATS_SERVER_BIN: process.env.PLANE3_TEST_NATS_BIN, HOME: project };
let packed;
let registry;

const start = (entry, ...args) => runProgram(entry, args, { cwd: project, env });
async function run(entry, ...args) {
  const program = start(entry, ...args);
  const { code } = await program.exit();
  if (code !== 0)
    throw new Error(`${entry} ended with ${code}: ${program.stderr}${program.stdout}`);
  return program.stdout;
}
const fileOf = (name) => path.join(project, `${name}.mjs`);
const example = (name, ...args) => run(fileOf(name), ...args);
const cotal = (...args) => run(COTAL, ...args);

beforeAll(async () => {
  mkdirSync(path.join(project, 'packs'));
  packed = await packAll(path.join(project, 'packs'));
  writeFileSync(path.join(project, 'package.json'), '{ "private": true, "type": "module" }');
  registry = await startRegistry(packed);
  const names = packed.map((p) => p.manifest.name);
  const where = ['--registry', registry.url, '--noproxy', '127.0.0.1', '--cache', `${project}/npm`];
  const install = ['install', '--no-audit', '--no-fund', ...where, ...names, ...DEVELOPMENT];
  await promisify(execFile)('npm', install, { cwd: project });
  for (const file of readdirSync(EXAMPLES).filter((f) => f.endsWith('.mjs')))
    copyFileSync(path.join(EXAMPLES, file), path.join(project, file));
}, 240_000);
afterAll(async () => {
  registry?.close();
  for (const root of [project, reader, `${reader}/srv/mesh`])
    await start(COTAL, 'down', '--root', root).exit();
});

test('publint and are-the-types-wrong find nothing in any package', async () => {
  const faults = [];
  for (const p of packed) faults.push(...(await faultsOf(p)));
  expect(faults).toEqual([]);
});

test('every entry point loads, and a strict compiler that trusts no declaration takes its types', async () => {
  const entries = packed.flatMap(({ manifest: { name, exports } }) =>
    Object.keys(exports)
      .filter((at) => !at.endsWith('.json'))
      .map((at) => name + at.slice(1)),
  );
  expect(entries).toContain('@plane3/reader/contract');
  const all = entries.map((entry, i) => `import * as m${i} from '${entry}';`);
  const used = entries.map((_, i) => `m${i}`).join(', ');
  writeFileSync(
    path.join(project, 'all.mts'),
    `${all.join('\n')}\nconsole.log([${used}].length);\n`,
  );
  const checks = ['--strict', '--skipLibCheck', 'false', '--module', 'nodenext', '--types', 'node'];
  const target = ['--target', 'es2025', '--lib', 'es2025'];
  await run('node_modules/typescript/bin/tsc', ...checks, ...target, 'all.mts');
  expect(await run('all.mjs')).toBe(`${entries.length}\n`);
});

test('the tests of a package run where nothing was built and no broker can be had; so do those of a new one', async () => {
  const clone = makeDir('clone');
  const isLeft = /^(node_modules|\.git|site)$|\/(dist|bundle)$/;
  const filter = (source) => !isLeft.test(path.relative(ROOT, source));
  cpSync(ROOT, clone, { recursive: true, verbatimSymlinks: true, filter });
  // pnpm keeps the state of its tasks in this folder, and refuses one that is a link.
  mkdirSync(path.join(clone, 'node_modules'));
  for (const name of readdirSync(path.join(ROOT, 'node_modules')))
    if (['.bin', '.pnpm'].includes(name) || !name.startsWith('.'))
      symlinkSync(path.join(ROOT, 'node_modules', name), path.join(clone, 'node_modules', name));
  await run(path.join(clone, 'scripts/new-package.mjs'), 'tally-board', 'Adds up what it sees');
  const pnpm = path.join(ROOT, 'node_modules/pnpm/bin/pnpm.mjs');
  const both = ['--filter', '@plane3/timers', '--filter', '@plane3/tally-board'];
  // Or pnpm installs first, through those links into the checkout.
  const asItIs = '--config.verify-deps-before-run=false';
  const program = runProgram(pnpm, [asItIs, ...both, 'test'], { cwd: clone });
  expect(await program.exit(), program.stdout + program.stderr).toMatchObject({ code: 0 });
  expect(program.stdout.match(/\d+ passed, 0 failed/g)).toHaveLength(2);
  expect(readFileSync(path.join(ROOT, 'node_modules/.bin/vitest'), 'utf8')).not.toContain(clone);
});

const shell = blocks().filter((b) => b.language === 'sh' && b.notRun === undefined);
const isTutorial = (b) => b.page === 'docs/tutorial.md';
const reader = makeDir('reader');

/** Types a block in the reader's folder, `/srv` within it, and answers what was shown. */
async function type({ page, line, text }, before = '', after = '') {
  const PATH = `${project}/global/bin:${project}/node_modules/.bin:${process.env.PATH}`;
  const where = { npm_config_prefix: `${project}/global`, npm_config_registry: registry.url };
  const at = { npm_config_cache: `${project}/npm`, npm_config_noproxy: '127.0.0.1' };
  const all = { ...process.env, ...env, ...where, ...at, CHECKOUT: ROOT, PATH };
  const typed = text.replaceAll(' /srv/', ` ${reader}/srv/`);
  const script = `. ${ROOT}scripts/docs/stand-ins.sh\n${before}\n${typed}\n${after}`;
  const o = { cwd: reader, env: all, maxBuffer: 1e8 };
  const { stdout } = await promisify(execFile)('sh', ['-c', script], o).catch((e) => {
    throw new Error(`${page}:${line} ended with ${e.code}\n${e.stdout}\n${e.stderr}`);
  });
  return stdout;
}

test('the tutorial does what it says', async () => {
  const shown = [];
  for (const b of shell.filter(isTutorial)) shown.push(await type(b));
  expect(shown.join('')).toContain('status ended with 3');
  const said = blocks().find((b) => isTutorial(b) && b.language === 'text');
  expect(shown.join('')).toContain(said.text);
});

/** Stands for another machine, which has its ports for itself. */
const THERE = '--root /srv/mesh';

test.each(shell.filter((b) => !isTutorial(b)))(
  'what a shell is told at $page:$line runs, in the mesh of the tutorial',
  async (b) => {
    if (!b.text.includes(THERE)) await type(b, 'cotal up');
    else await type(b, 'cotal down', `cotal down --root ${reader}/srv/mesh`);
  },
  600_000, // one of them is the demonstration
);

test('every example is run here', () => {
  expect(readdirSync(EXAMPLES).filter((f) => f.endsWith('.mjs'))).toEqual([
    '1-in-memory.mjs',
    '2-own-store.mjs',
    '3-agent.mjs',
    '4-embedded-daemon.mjs',
    '5-bare-agent.mjs',
    '6-timer.mjs',
  ]);
});

test('a post waits in memory until it is confirmed; a store of one’s own keeps the contract', async () => {
  expect(await example('1-in-memory')).toContain('nothing is left in the store');
  expect((await example('2-own-store')).split('\n').length).toBeGreaterThan(15);
});

test('an agent gets what it missed, also from a daemon within a host that has a store of its own', async () => {
  await cotal('up');
  const add = async (name) =>
    JSON.parse(await cotal('agent', 'add', name, '--read', 'team', '--write', 'team', '--json'))
      .creds;
  const [alice, bob] = [await add('alice'), await add('bob')];
  const agent = (...args) => example('3-agent', project, ...args);
  expect(await agent(alice, 'team')).toContain('joined durable');
  await agent(bob, 'team', 'while you were away');
  expect(await agent(alice, 'team')).toContain('local.bob on team: while you were');

  for (const name of ['alice', 'bob']) await cotal('agent', 'export', name);
  await example('5-bare-agent', 'bob.agent.json', 'team', 'by hand');
  expect(await example('5-bare-agent', 'alice.agent.json', 'team')).toContain('surfaced: by hand');

  const killed = start(fileOf('6-timer'), project, '5');
  await killed.waitFor(/generation: 1/);
  await killed.sigkill();
  expect(await example('6-timer', project, '0.2')).toContain('in time: approval-17');

  await cotal('drain');
  const host = start(fileOf('4-embedded-daemon'), project);
  await host.waitFor(/serving as/, 60_000);
  await agent(bob, 'team', 'and again');
  expect(await agent(alice, 'team')).toContain('and again');
  host.signal('SIGINT');
  expect(await host.exit()).toMatchObject({ code: 0 });
  expect(host.stdout).toContain('the lease is free');
});
