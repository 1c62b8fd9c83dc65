// The packages as a release publishes them, and what two linters of packages say about them.
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { checkPackage, createPackageFromTarballData } from '@arethetypeswrong/core';
import { publint } from 'publint';
import { formatMessage } from 'publint/utils';
import { folders, root } from './folders.mjs';

const run = promisify(execFile);
const PNPM = path.join(root, 'node_modules', 'pnpm', 'bin', 'pnpm.mjs');
/** There is no CommonJS build, and who resolves as Node 10 did has to be told the path. */
const IGNORED_RESOLUTIONS = ['node10', 'node16-cjs'];

const manifestIn = async (tarball) =>
  JSON.parse((await run('tar', ['-xOf', tarball, 'package/package.json'])).stdout);

/** Packs every published package into the folder `into`. Build first. */
export async function packAll(into) {
  const filters = folders()
    .filter(({ manifest }) => manifest.private !== true)
    .flatMap(({ manifest }) => ['--filter', manifest.name]);
  await run(process.execPath, [PNPM, '-r', ...filters, 'pack', '--pack-destination', into], {
    cwd: root,
  });
  const tarballs = readdirSync(into).filter((f) => f.endsWith('.tgz'));
  return Promise.all(
    tarballs.map(async (name) => {
      const tarball = path.join(into, name);
      return { tarball, bytes: statSync(tarball).size, manifest: await manifestIn(tarball) };
    }),
  );
}

/** What somebody who installs the package would stumble over; empty when nothing. */
export async function faultsOf({ tarball, manifest }) {
  const data = readFileSync(tarball);
  const buffer = data.buffer.slice(data.byteOffset, data.byteOffset + data.byteLength);
  const { messages, pkg } = await publint({ pack: { tarball: buffer }, strict: true });
  const types = await checkPackage(createPackageFromTarballData(new Uint8Array(buffer)));
  const problems = (types.problems ?? []).filter(
    (p) => !IGNORED_RESOLUTIONS.includes(p.resolutionKind),
  );
  return [
    ...(types.types === false ? ['no types'] : []),
    ...messages.map((m) => formatMessage(m, pkg, { color: false })),
    ...problems.map((p) => `${p.kind} of ${p.entrypoint ?? ''} (${p.resolutionKind ?? ''})`),
  ].map((fault) => `${manifest.name}: ${fault}`);
}
