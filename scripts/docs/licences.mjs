// Licences of everything that a published package brings along.
import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { root } from './blocks.mjs';

/** Those that ask for no more than to be named. Another one is a decision, not an update. */
const ACCEPTED = ['0BSD', 'Apache-2.0', 'BSD-2-Clause', 'BSD-3-Clause', 'ISC', 'MIT', 'Unlicense'];

export function readLicences() {
  const pnpm = path.join(root, 'node_modules/pnpm/bin/pnpm.mjs');
  const args = [pnpm, 'licenses', 'list', '--prod', '--json'];
  const listed = JSON.parse(execFileSync(process.execPath, args, { cwd: root, encoding: 'utf8' }));
  return Object.entries(listed)
    .flatMap(([licence, packages]) => packages.map((p) => ({ ...p, licence })))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

export const refusedLicences = (packages) =>
  packages
    .filter((p) => !ACCEPTED.includes(p.licence))
    .map((p) => `${p.name} is under ${p.licence}, which nobody has accepted`);

export const renderLicences = (packages) =>
  `${[
    '# Licences',
    '',
    'Generated from what is installed. plane3 itself is under Apache-2.0. What its packages bring along:',
    '',
    '| package | version | licence |',
    '| --- | --- | --- |',
    ...packages.map((p) => `| ${p.name} | ${p.versions.join(', ')} | ${p.licence} |`),
  ].join('\n')}\n`;
