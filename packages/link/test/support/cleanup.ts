import { onTestFinished } from 'vitest';

/** Ends what a test started, last first, also when it failed. */
export function later<T>(thing: T, end: (thing: T) => unknown): T {
  onTestFinished(async () => void (await end(thing)));
  return thing;
}
