import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { CopyStore, FanOut, FanOutEvent } from '@plane3/fan-out';
import { inboxCursorSubject } from '@plane3/protocol';
import { expect } from 'vitest';
import { type Access, type Mesh, NAMES } from './broker.ts';
import { key } from './world.ts';

/** The store that a daemon writes to, to be tampered with before it starts. */
export const storeOf = (f: FanOut): CopyStore => f['ports'].store;

/** `start` on a fence of its own. */
export async function begin(mesh: Mesh, f: FanOut): ReturnType<FanOut['start']> {
  const fenceSeq = await mesh.raiseFence();
  return f.start({ fenceSeq, incarnation: `d${fenceSeq}` });
}

/** Does something that restarts the broker; it answers the test's own connection afterwards. */
export async function reconnected(mesh: Mesh, restart: () => Promise<void>): Promise<void> {
  const { link } = mesh.tools;
  const { generation } = link;
  await restart();
  const back = () => link.connected && link.generation > generation;
  await expect.poll(back, { interval: 5 }).toBe(true);
  await mesh.lastPost();
}

/** The cursor covers everything that is posted. */
export async function covered(mesh: Mesh, f: FanOut): Promise<void> {
  const last = await mesh.lastPost();
  await expect.poll(() => f.cursor()?.seq, { interval: 20 }).toBe(last);
}

/** Every phase from now on, with its trouble. */
export function phasesOf(f: FanOut): { phase: string; trouble: string; detail: string }[] {
  const seen: { phase: string; trouble: string; detail: string }[] = [];
  f.onEvent((e: FanOutEvent) => {
    if (e.kind !== 'phase') return;
    seen.push({
      phase: e.phase,
      trouble: e.reason?.trouble ?? '',
      detail: e.reason?.detail ?? '',
    });
  });
  return seen;
}

/**
 * The daemon ends just before its first cursor above `seq` is written, as by SIGKILL: the copies
 * that the cursor would cover are stored. Resolves when it is gone.
 */
export function crashBeforeCursorAbove(
  mesh: Mesh,
  f: FanOut,
  to: Access,
  seq: number,
): Promise<void> {
  const store = storeOf(f);
  const write = store.writeCursor.bind(store);
  return new Promise((gone) => {
    store.writeCursor = (cursor, note) => {
      if (cursor.seq <= seq) return write(cursor, note);
      gone(mesh.kill(f, to));
      return new Promise(() => {});
    };
  });
}

/** The daemon ends after its `count`-th copy: later ones never leave it. */
export function crashAfterCopies(mesh: Mesh, f: FanOut, to: Access, count: number): Promise<void> {
  const store = storeOf(f);
  const put = store.put.bind(store);
  let left = count;
  let answered = 0;
  return new Promise((gone) => {
    store.writeCursor = keepUntil(store, () => left > 0);
    store.put = (copy, onAnswer) => {
      if (left-- <= 0) return;
      put(copy, (answer) => {
        if (++answered === count) gone(mesh.kill(f, to));
        onAnswer(answer);
      });
    };
  });
}

function keepUntil(store: CopyStore, writes: () => boolean): CopyStore['writeCursor'] {
  const write = store.writeCursor.bind(store);
  return (cursor, note) => (writes() ? write(cursor, note) : new Promise(() => {}));
}

/** How often each `seq>member/generation` is in the store, for those members and posts. */
export async function timesStored(mesh: Mesh): Promise<Map<string, number>> {
  const times = new Map<string, number>();
  for (const copy of await mesh.copies()) times.set(copy, (times.get(copy) ?? 0) + 1);
  return times;
}

export const slot = (seq: number, name: string, generation: number): string =>
  `${seq}>${key(name)}/${generation}`;

/** Position of every cursor message that the store holds, in order. */
export async function storedCursors(mesh: Mesh): Promise<number[]> {
  const seqs: number[] = [];
  const subject = inboxCursorSubject(NAMES.prefix, 0);
  for (let from = 1; ;) {
    const o = await mesh.tools.api.nextOf(NAMES.streams.inbox, subject, from);
    if (o.kind !== 'done') throw new Error(JSON.stringify(o));
    if (o.value === undefined) return seqs;
    seqs.push((JSON.parse(new TextDecoder().decode(o.value.body)) as { seq: number }).seq);
    from = o.value.seq + 1;
  }
}

/** A configuration that a running broker reads anew. */
export class LiveConfig {
  private readonly dir = mkdtempSync(join(tmpdir(), 'plane3-conf-'));
  readonly file = join(this.dir, 'server.conf');

  constructor(text: string) {
    writeFileSync(this.file, text);
  }

  get args(): string[] {
    return ['-c', this.file];
  }

  async change(mesh: Mesh, text: string): Promise<void> {
    const line = /Reloaded server configuration/;
    const before = mesh.nats.lines.filter((l) => line.test(l)).length;
    writeFileSync(this.file, text);
    process.kill(mesh.nats.pid, 'SIGHUP');
    await expect
      .poll(() => mesh.nats.lines.filter((l) => line.test(l)).length)
      .toBeGreaterThan(before);
  }

  remove(): void {
    rmSync(this.dir, { recursive: true, force: true });
  }
}
