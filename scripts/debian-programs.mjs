// Debian's build of a program, by this machine's apt and from its mirror, but in a folder of its own: nothing is
// installed and no root is needed. apt checks the archive's signature and the package's hash (ADR 82).
import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const PROGRAMS = {
  // The first suite with 2.12 or newer.
  'nats-server': { suite: 'forky', deb: 'nats-server', folder: 'usr/sbin' },
  promtool: { suite: 'bookworm', deb: 'prometheus', folder: 'usr/bin' },
};
const KEYRING = '/usr/share/keyrings/debian-archive-keyring.gpg';
const STEP_MS_MAX = 60_000;

/** Puts the program into `node_modules/.bin`, and answers what it says of its version. Throws where there is no Debian, or no mirror. */
export function fetchFromDebian(name) {
  const { suite, deb, folder } = PROGRAMS[name];
  const target = fileURLToPath(new URL(`../node_modules/.bin/${name}`, import.meta.url));
  const dir = mkdtempSync(path.join(tmpdir(), 'plane3-apt-'));
  const run = (program, ...args) =>
    execFileSync(program, args, {
      cwd: dir,
      encoding: 'utf8',
      stdio: 'pipe',
      timeout: STEP_MS_MAX,
    });
  try {
    const mirrors = run('apt-get', 'indextargets', '--no-release-info', '--format', '$(REPO_URI)');
    const mirror = mirrors.split('\n').find((uri) => /\/debian\/?$/.test(uri));
    if (mirror === undefined) throw new Error('apt knows no mirror of Debian');
    writeFileSync(`${dir}/sources.list`, `deb [signed-by=${KEYRING}] ${mirror} ${suite} main\n`);
    for (const part of ['lists', 'cache/archives'])
      mkdirSync(`${dir}/${part}/partial`, { recursive: true });
    const own = Object.entries({
      'Dir::Etc::SourceList': `${dir}/sources.list`,
      'Dir::Etc::SourceParts': '-',
      'Dir::State::Lists': `${dir}/lists`,
      'Dir::State::Status': '/dev/null',
      'Dir::Cache': `${dir}/cache`,
      'Acquire::Languages': 'none',
      'Acquire::Retries': '0',
    }).map(([name, value]) => `-o${name}=${value}`);
    // The machine's hooks are for its own lists, and some empty its cache.
    writeFileSync(`${dir}/apt.conf`, '#clear APT::Update;\n');
    const apt = (...args) => run('apt-get', '-qq', '-c', `${dir}/apt.conf`, ...own, ...args);
    apt('update');
    apt('download', deb);
    run(
      'dpkg-deb',
      '--extract',
      readdirSync(dir).find((f) => f.endsWith('.deb')),
      'unpacked',
    );
    const draft = `${target}.draft`;
    copyFileSync(`${dir}/unpacked/${folder}/${name}`, draft);
    const version = run(draft, '--version').split('\n')[0]; // it may need a newer libc
    renameSync(draft, target);
    return version;
  } finally {
    for (const left of [dir, `${target}.draft`]) rmSync(left, { recursive: true, force: true });
  }
}
