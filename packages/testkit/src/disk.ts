import { execFile } from 'node:child_process';
import { mkdir, readFile, rename, rm, rmdir, statfs, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { eventually } from './eventually.ts';

/** The image is sparse. */
const SIZE = '4G';
/** Of the image, which is copied again if the kernel has written to it meanwhile. */
const COPIES_MAX = 20;
/** Of what fills a disk. */
const WRITTEN_BYTES = 8 << 20;
/** Column of `/sys/block/NAME/stat`. */
const REQUESTS_OPEN_AT = 8;

const run = async (program: string, ...args: string[]): Promise<string> =>
  (await promisify(execFile)(program, args)).stdout.trim();

export interface Disk {
  /** Everything reaches the disk, as it does by itself after a while. */
  sync(): Promise<void>;
  /** Names of files reach the disk and their content need not, as whenever any program syncs a file of its own. */
  syncNames(): Promise<void>;
  /** The folder holds only what had reached the disk. Whoever has a file open there must be dead before. */
  cutPower(): Promise<void>;
  /** Another program takes all the room that is left; the answer gives it back. */
  fill(): Promise<() => Promise<void>>;
  remove(): Promise<void>;
}

/**
 * Mounts a real file system of its own on an empty folder, with its image beside that (ADR 96).
 * Throws where that is not possible: it takes Linux, root, loop devices and `mkfs.<type>`.
 */
export async function mountDisk(folder: string, type = 'ext4'): Promise<Disk> {
  // In memory: to write each image to the machine's own disk took seconds, in which other tests' brokers stood still.
  const images = `${folder}.images`;
  await mkdir(images);
  await run('mount', '-t', 'tmpfs', 'images', images);
  const removeImages = () => run('umount', '--lazy', images).then(() => rmdir(images));
  const image = join(images, 'disk');
  const mount = () => run('mount', '-o', 'loop', image, folder);
  try {
    await run('truncate', '--size', SIZE, image);
    await run(`mkfs.${type}`, '-q', ...(type === 'ext4' ? ['-m', '0'] : []), image);
    await mount();
  } catch (e) {
    await removeImages();
    throw e;
  }
  return {
    async sync() {
      await run('sync', '--file-system', folder);
    },
    syncNames: () => writeFile(join(folder, 'of-another-program'), 'x', { flush: true }),
    async cutPower() {
      const left = `${image}.left`;
      await copyAtOneMoment(folder, image, left);
      // Writes the rest, to an image that is thrown away. Threads of a killed process hold its files for a moment longer.
      await eventually(() =>
        run('umount', folder).then(
          () => true,
          () => false,
        ),
      );
      await rename(left, image);
      await mount();
    },
    async fill() {
      const [most, rest] = [join(folder, 'filler'), join(folder, 'filler.rest')];
      const { bavail, bsize } = await statfs(folder);
      // Reserved, the most of it takes no memory.
      await run('fallocate', '--length', String(bavail * bsize - WRITTEN_BYTES), most);
      await run('dd', 'if=/dev/zero', `of=${rest}`, 'bs=4K').catch(() => {}); // until it is refused
      return async () => {
        for (const file of [rest, most]) await rm(file);
      };
    },
    async remove() {
      await run('umount', '--lazy', folder);
      await removeImages();
    },
  };
}

async function copyAtOneMoment(folder: string, image: string, to: string): Promise<void> {
  const device = basename(await run('findmnt', '--noheadings', '-o', 'SOURCE', folder));
  const counts = async () => (await readFile(`/sys/block/${device}/stat`, 'utf8')).trim();
  for (let n = 0; n < COPIES_MAX; n++) {
    const before = await counts();
    await run('cp', '--sparse=always', image, to);
    if (before.split(/\s+/)[REQUESTS_OPEN_AT] === '0' && before === (await counts())) return;
  }
  throw new Error(`${device} does not come to rest`);
}
