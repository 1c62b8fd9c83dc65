import { Publisher } from '@plane3/link';
import { bucketSubject } from '@plane3/protocol';
import { onTestFinished, vi } from 'vitest';
import { NAMES } from './world.ts';

/** The next write of such a key of the daemon's state is made, as its repeat would be. Answers what lets the first try land. */
export function holdFirstTry(keyBegins: string): () => Promise<unknown> {
  const { publish } = Publisher.prototype;
  const writes = vi.spyOn(Publisher.prototype, 'publish');
  onTestFinished(() => writes.mockRestore());
  let land = (): Promise<unknown> => Promise.reject(new Error(`no write of ${keyBegins}`));
  writes.mockImplementation(function (this: Publisher, ...a) {
    if (!a[0].startsWith(bucketSubject(NAMES.buckets.state, keyBegins)))
      return publish.apply(this, a);
    writes.mockRestore();
    land = () => publish.apply(this, a);
    return publish.apply(this, a);
  });
  return () => land();
}
