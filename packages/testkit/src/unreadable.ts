import { renameSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { pathsBelow } from './paths-below.ts';

/**
 * The broker fails to open the files of a stream's messages, as for a bad disk or want of descriptors; this takes no root.
 * For a broker that has written nothing there since its start. It drops a file from memory once that is read to its end.
 * Answers how to end it.
 *
 * @param below a folder that holds the store
 */
export function failReads(below: string, stream: string): () => void {
  const files = [...pathsBelow(below)]
    .filter((file) => file.includes(`/streams/${stream}/msgs/`) && file.endsWith('.blk'))
    .map((file) => path.join(below, file));
  if (files.length === 0) throw new Error(`no files of ${stream}`);
  for (const file of files) {
    renameSync(file, `${file}.away`);
    symlinkSync(file, file); // one that is missing it would give up
  }
  return () => {
    for (const file of files) renameSync(`${file}.away`, file);
  };
}
