import type { Gate, Task } from './model.ts';

export const gate = (max: number, memberMax: number): Gate => ({
  max,
  memberMax,
  inside: new Map(),
  waiting: new Map(),
});

function hasRoom({ max, memberMax, inside }: Gate, member: Task['member']): boolean {
  if (inside.size >= max) return false;
  return (
    inside.size < memberMax || [...inside.values()].filter((m) => m === member).length < memberMax
  );
}

/** Whether the task is inside; otherwise it waits its turn. */
export function enter(g: Gate, { key, member }: Pick<Task, 'key' | 'member'>): boolean {
  if (g.inside.has(key)) return true;
  if (!hasRoom(g, member)) {
    g.waiting.set(key, member);
    return false;
  }
  g.waiting.delete(key);
  g.inside.set(key, member);
  return true;
}

/** Lets `key` go; answers who is inside in its place. */
export function leave(g: Gate, key: string): string | undefined {
  g.waiting.delete(key);
  if (!g.inside.delete(key)) return undefined;
  for (const [next, member] of g.waiting) if (enter(g, { key: next, member })) return next;
  return undefined;
}
