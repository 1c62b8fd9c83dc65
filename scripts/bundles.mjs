// Bundles of the apps by tsup, made anew only when a source is younger than the bundle.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const root = path.resolve(path.dirname(fileURLToPath(import.meta.url)), '..');
const APPS = ['deliveryd', 'cotal'];
const ENTRY = 'main.js';

function youngestMs(dir) {
  let ms = 0;
  for (const e of readdirSync(dir, { withFileTypes: true })) {
    const f = path.join(dir, e.name);
    ms = Math.max(ms, e.isDirectory() ? youngestMs(f) : statSync(f).mtimeMs);
  }
  return ms;
}

/** Parts are named by their content, so the entry comes last, and what only the old one named goes then. */
function putInPlace(draft, folder) {
  mkdirSync(folder, { recursive: true });
  const files = [...readdirSync(draft).filter((f) => f !== ENTRY), ENTRY];
  for (const f of files) renameSync(path.join(draft, f), path.join(folder, f));
  for (const f of readdirSync(folder))
    if (!files.includes(f)) rmSync(path.join(folder, f), { force: true });
  rmSync(draft, { recursive: true, force: true });
}

export function buildBundles() {
  let sourceMs = statSync(path.join(root, 'pnpm-lock.yaml')).mtimeMs;
  for (const d of ['packages', 'apps'])
    for (const n of readdirSync(path.join(root, d))) {
      const src = path.join(root, d, n, 'src');
      if (existsSync(src)) sourceMs = Math.max(sourceMs, youngestMs(src));
    }
  for (const app of APPS) {
    const cwd = path.join(root, 'apps', app);
    const out = path.join(cwd, 'bundle', ENTRY);
    if (existsSync(out) && statSync(out).mtimeMs > sourceMs) continue;
    const tsup = path.join(root, 'node_modules', 'tsup', 'dist', 'cli-default.js');
    // Built beside: the old one can be started until this one is whole.
    const draft = `bundle.${process.pid}`;
    const args = [tsup, '--silent', '--out-dir', draft];
    const r = spawnSync(process.execPath, args, { cwd, stdio: 'inherit' });
    if (r.status !== 0) throw new Error(`bundling ${app} failed`);
    putInPlace(path.join(cwd, draft), path.dirname(out));
  }
}
