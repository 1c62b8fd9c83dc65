import { json } from 'node:stream/consumers';
import { getHeapSnapshot, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

let collect: (() => void) | undefined;

/** Collects all garbage of this thread; answers what is left, in the heap and in buffers. */
export function liveBytes(): number {
  setFlagsFromString('--expose-gc');
  collect ??= runInNewContext('gc') as () => void;
  collect();
  collect(); // buffers are freed beside the program; the next collection waits for that
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

/** The memory that each of `count` calls leaves alive, with what it answers. */
export function keptBytesEach(count: number, make: (i: number) => unknown): number {
  const made = new Array<unknown>(count).fill(undefined);
  const before = liveBytes();
  for (let i = 0; i < count; i++) made[i] = make(i);
  return (liveBytes() - before) / made.length;
}

interface HeapSnapshot {
  readonly snapshot: { readonly meta: { node_fields: string[]; node_types: [string[]] } };
  /** All fields of one node after the other; the first is its type. */
  readonly nodes: readonly number[];
}

/**
 * For leaks of a few bytes, which drown in what the compiler adds. Takes a second or two; unlike
 * `queryObjects` it sees Node's own objects, which have no prototype.
 */
export async function liveObjects(): Promise<number> {
  const { snapshot, nodes } = (await json(getHeapSnapshot())) as HeapSnapshot;
  const {
    node_fields: fields,
    node_types: [types],
  } = snapshot.meta;
  return nodes.filter((n, at) => at % fields.length === 0 && types[n] === 'object').length;
}
