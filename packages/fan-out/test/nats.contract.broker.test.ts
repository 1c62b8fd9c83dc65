import {
  copyStoreContract,
  deadPostsContract,
  gapStoreContract,
  postSourceContract,
} from '@plane3/fan-out/contract';
import { NatsDeadPosts, NatsGapStore, NatsPostSource } from '@plane3/fan-out/nats';
import { bucketStream } from '@plane3/protocol';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { Mesh, NAMES } from './broker.ts';

let mesh: Mesh;
beforeAll(async () => {
  mesh = await Mesh.start();
});
afterAll(() => mesh.stop());

describe('the channel stream on a broker', () => {
  for (const c of postSourceContract) {
    test(c.name, () =>
      c.run(async () => {
        const { chat } = NAMES.streams;
        const more = { max_msgs_per_subject: 5 };
        await mesh.remake(chat, more);
        const { link, api } = await mesh.access();
        return {
          source: new NatsPostSource({ link, api, names: NAMES }),
          prefix: NAMES.prefix,
          publish: (subject, text, headers = []) =>
            mesh.publish(
              subject,
              new TextEncoder().encode(text),
              headers.map((h) => [h, 'x']),
            ),
          purge: async () => {
            await mesh.call(`STREAM.PURGE.${chat}`);
          },
          recreate: () => mesh.remake(chat, more),
        };
      }),
    );
  }
});

describe.each([
  { how: 'copies one by one', batchFrom: undefined },
  { how: 'copies in atomic batches', batchFrom: 1 },
])('the member store on a broker, $how', ({ batchFrom }) => {
  for (const c of copyStoreContract) {
    test(c.name, () =>
      c.run(async () => {
        const { inbox } = NAMES.streams;
        await mesh.remake(inbox, {
          max_msg_size: 64 * 1024,
          allow_atomic: batchFrom !== undefined,
        });
        const store = mesh.store(await mesh.access(), { batchFrom });
        await store.scan({ storeFloor: 0 }, () => {}); // as every daemon begins
        return {
          store,
          raiseFence: () => mesh.raiseFence(),
          remove: async (seq) => {
            await mesh.call(`STREAM.MSG.DELETE.${inbox}`, { seq });
          },
        };
      }),
    );
  }
});

describe('the rows of lost posts on a broker', () => {
  for (const c of gapStoreContract) {
    test(c.name, () =>
      c.run(async () => {
        const bucket = NAMES.buckets.state;
        await mesh.remake(bucketStream(bucket));
        const { link, publisher } = await mesh.access();
        return new NatsGapStore({ link, publisher, bucket });
      }),
    );
  }
});

describe('the dead posts on a broker', () => {
  for (const c of deadPostsContract) {
    test(c.name, () =>
      c.run(async () => {
        await mesh.remake(NAMES.streams.dead, { max_msg_size: 64 * 1024 });
        return new NatsDeadPosts({ ...(await mesh.access()), names: NAMES });
      }),
    );
  }
});
