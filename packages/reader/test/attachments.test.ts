import type { Link } from '@plane3/link';
import { done, type Presence, spaceNames } from '@plane3/protocol';
import type { AttachmentNews } from '@plane3/reader';
import { NatsAttachments, type PresenceView } from '@plane3/reader/nats';
import { expect, test } from 'vitest';

const UID = 'b'.repeat(26);
const row = (status: Presence['status']): Presence => ({
  card: { id: 'local.bob', name: 'bob', kind: 'agent' },
  status,
  lifecycleUid: UID,
  ts: 1,
});

async function listen(presence: Partial<PresenceView>): Promise<AttachmentNews['kind'][]> {
  const news: AttachmentNews['kind'][] = [];
  const attachments = new NatsAttachments({
    link: { subscribe: async () => done({ unsubscribe: () => {} }) } as unknown as Link,
    names: spaceNames('main'),
    presence: { state: 'current', entries: () => [], onChange: () => () => {}, ...presence },
  });
  await attachments.open((n) => news.push(n.kind));
  return news;
}

test.each([
  ['current', ['present']],
  ['stale', []],
] as const)('the rows of a view that is %s tell a new term %o', async (state, told) => {
  expect(await listen({ state, entries: () => [['local.bob', { value: row('idle') }]] })).toEqual(
    told,
  );
});

test('what anybody may write over the row of a member detaches nobody; its good-bye does', async () => {
  let change: (key: string, value: Presence | undefined) => void = () => {};
  const news = await listen({
    onChange: (listener) => {
      change = listener;
      return () => {};
    },
  });
  change('local.bob', row('idle'));
  change('local.bob', undefined);
  change('local.eve', row('offline'));
  expect(news).toEqual(['present']);
  change('local.bob', row('offline'));
  expect(news).toEqual(['present', 'absent']);
});
