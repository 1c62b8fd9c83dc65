/** One look serves all who ask within `forMs` of its beginning. */
export function remembered<T>(look: () => Promise<T>, forMs: number): () => Promise<T> {
  let last: Promise<T> | undefined;
  let atMs = 0;
  return () => {
    const nowMs = performance.now();
    if (last === undefined || nowMs - atMs > forMs) {
      last = look();
      atMs = nowMs;
    }
    return last;
  };
}
