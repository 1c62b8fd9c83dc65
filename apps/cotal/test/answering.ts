import { onTestFinished, vi } from 'vitest';
import type { MeshContext } from '../src/context.ts';
import { Holder } from '../src/holder.ts';

/** A mesh whose daemon is `call`, and what verbs say there. */
export function answering(call: (command: string, args: never, deadlineMs: number) => unknown) {
  const holder = { shards: async () => 1, call, callAny: call, close: async () => {} };
  const open = vi.spyOn(Holder, 'open').mockResolvedValue(holder as unknown as Holder);
  onTestFinished(() => open.mockRestore());
  const out = { data: vi.fn(), note: vi.fn(), warn: vi.fn(), asOf: vi.fn() };
  const mesh = { record: { mode: 'auth' }, names: { buckets: {} }, out } as unknown as MeshContext;
  return { mesh, out };
}

export const yes = (data: unknown) => ({ ok: true, data });
