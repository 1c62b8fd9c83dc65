import { setTimeout as sleep } from 'node:timers/promises';

const TIMEOUT_MS = 30_000;
const EVERY_MS = 10;

export interface EventuallyOptions {
  /** Default 30 s: only a failure waits for it, and machines of CI may be slow. */
  readonly timeoutMs?: number;
  /** Default 10 ms. */
  readonly everyMs?: number;
}

/**
 * Repeats `fn` until it neither throws nor answers `false` or `undefined`, and gives its answer.
 * When the time is over it throws the last error, or says what was asked last.
 */
export async function eventually<T>(
  fn: () => T | Promise<T>,
  options: EventuallyOptions = {},
): Promise<Exclude<T, false | undefined>> {
  const { timeoutMs = TIMEOUT_MS, everyMs = EVERY_MS } = options;
  const end = performance.now() + timeoutMs;
  for (;;) {
    let failure: unknown;
    try {
      const answer = await fn();
      if (answer !== false && answer !== undefined) return answer as never;
      failure = new Error(`still ${answer} after ${timeoutMs} ms: ${fn}`);
    } catch (e) {
      failure = e;
    }
    if (performance.now() >= end) throw failure;
    await sleep(everyMs);
  }
}

/** The first outcome that is not `unknown`: a busy disk holds up an answer for longer than it is waited for. */
export async function onceKnown<O extends { readonly kind: string }>(
  ask: () => Promise<O>,
  { timeoutMs = TIMEOUT_MS, everyMs = EVERY_MS }: EventuallyOptions = {},
): Promise<O> {
  for (const end = performance.now() + timeoutMs; ; await sleep(everyMs)) {
    const outcome = await ask();
    if (outcome.kind !== 'unknown' || performance.now() >= end) return outcome;
  }
}
