import { parseJson } from '@plane3/protocol';
import * as z from 'zod';
import { CHUNK_POSTS, type Chunk, type Head, HOLES_MAX } from './ledger.ts';
import { type PostRow, RUNS_AT, RUNS_MAX, rowsOf, talliesOf } from './tally.ts';

/** How tallies are stored: JSON, a post as one array of numbers. */

const count = z.number().int().nonnegative();
const incarnation = z.string();
const headSchema = z.object({
  v: z.literal(1),
  incarnation,
  seq: count,
  floor: count,
  holes: z.array(z.tuple([count, count])).max(HOLES_MAX),
});
const chunkSchema = z.object({
  v: z.literal(1),
  incarnation,
  number: count,
  posts: z.array(z.custom<PostRow>(isPost)).max(CHUNK_POSTS),
});

/** By hand: a start reads up to 32,768 of them. */
function isPost(x: unknown): boolean {
  if (!Array.isArray(x) || x.length < RUNS_AT || x.length > RUNS_AT + 2 * RUNS_MAX) return false;
  return x.every((n) => Number.isSafeInteger(n) && n >= 0);
}

const encode = (row: object): Uint8Array => new TextEncoder().encode(JSON.stringify(row));

export const encodeHead = (head: Head): Uint8Array => encode({ v: 1, ...head });

export const encodeChunk = (of: string, { number, tallies }: Chunk): Uint8Array =>
  encode({ v: 1, incarnation: of, number, posts: rowsOf(tallies) });

/** `undefined` for whatever is no row of ours; never throws. */
export function decodeRow(
  bytes: Uint8Array,
): { readonly head: Head } | { readonly chunk: Chunk; readonly incarnation: string } | undefined {
  const json = parseJson(bytes);
  if (!json.ok) return undefined;
  const head = headSchema.safeParse(json.value);
  if (head.success) return { head: head.data };
  const chunk = chunkSchema.safeParse(json.value);
  if (!chunk.success) return undefined;
  const { number, posts } = chunk.data;
  return { chunk: { number, tallies: talliesOf(posts) }, incarnation: chunk.data.incarnation };
}
