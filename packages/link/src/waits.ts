import { setTimeout as sleep } from 'node:timers/promises';

/** Some 25 days. A longer timer fires at once. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/** What `work` answers, or `undefined` when it takes longer than that. The work itself goes on. */
export async function within<T>(ms: number, work: Promise<T> | undefined): Promise<T | undefined> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<undefined>((ok) => {
    const arm = (leftMs: number): void => {
      const next = () => (leftMs > TIMER_MS_MAX ? arm(leftMs - TIMER_MS_MAX) : ok(undefined));
      timer = setTimeout(next, Math.min(leftMs, TIMER_MS_MAX));
    };
    arm(ms);
  });
  try {
    return await Promise.race([work, late]);
  } finally {
    clearTimeout(timer);
  }
}

/** Long enough that a loop around a call that fails at once leaves the processor mostly idle. */
const VAIN_PAUSE_MS = 2;

/**
 * For an answer that needed no broker and that its caller will ask for again. A loop around it would run on promises
 * alone: no timer of the process would fire any more, not that of the reconnect either.
 */
export const vainPause = (): Promise<void> => sleep(VAIN_PAUSE_MS);

/** The answer, after {@link vainPause} if `isVain` says so. */
export async function paced<T>(answer: Promise<T>, isVain: (answer: T) => boolean): Promise<T> {
  const got = await answer;
  if (isVain(got)) await vainPause();
  return got;
}

/** Ends early with the signal. */
export function pause(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((ok) => {
    const end = (): void => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', end);
      ok();
    };
    const timer = setTimeout(end, ms);
    signal?.addEventListener('abort', end);
    if (signal?.aborted) end();
  });
}

/**
 * For many races against one `end` that may be months away. `Promise.race` would leave some 350 bytes
 * of each with it until then.
 */
export function racing<E>(end: Promise<E>): <T>(work: Promise<T>) => Promise<T | E> {
  const open = new Set<(end: Promise<E>) => void>();
  let isOver = false;
  const over = (): void => {
    isOver = true;
    for (const settle of open) settle(end);
  };
  end.then(over, over);
  return (work) =>
    isOver
      ? Promise.race([work, end])
      : new Promise((ok, fail) => {
          open.add(ok);
          void work.then(ok, fail).then(() => open.delete(ok));
        });
}
