import { done, type Outcome } from '@plane3/protocol';
import type { ApiRefusal } from './api.ts';
import { BucketView, type ViewOptions } from './bucket-view.ts';
import type { Link } from './link.ts';
import type { ViewRow } from './view-rows.ts';

/** Every row of a bucket as it is now; nothing follows it afterwards. */
export async function readBucket<T>(
  link: Link,
  bucket: string,
  o: Pick<ViewOptions<T>, 'parse' | 'keyFilter'>,
): Promise<Outcome<ReadonlyMap<string, ViewRow<T>>, ApiRefusal>> {
  const view = new BucketView(link, bucket, { ...o, isBrief: true });
  const started = await view.start();
  const rows = new Map(view.entries());
  await view.stop();
  return started.kind === 'done' ? done(rows) : started;
}
