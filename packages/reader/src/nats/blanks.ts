import type { HeaderList, PublishAnswer, Publisher } from '@plane3/link';
import { handOverBlankSubject, type SpaceNames } from '@plane3/protocol';

const NOTHING = new Uint8Array(0);

/** An empty message in the hand-over stream, where no member reads. */
export const publishBlank = (
  { publisher, names }: { readonly publisher: Publisher; readonly names: SpaceNames },
  headers: HeaderList,
): Promise<PublishAnswer> =>
  publisher.publish(handOverBlankSubject(names.prefix), NOTHING, headers);
