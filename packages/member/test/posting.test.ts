import { NO_STREAM } from '@plane3/link';
import { done, refused, spaceNames, unknown } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { Posting, type PostingPorts } from '../src/posting.ts';

const postingWith = (answers: unknown[], connected = true) =>
  new Posting({
    link: { connected, maxPayload: 1 << 20 },
    publisher: { publish: async () => answers.shift() },
    listing: {
      recent: async () => ({
        ok: true,
        data: { channels: [{ channel: 'team', class: 'durable' }] },
      }),
    },
    names: spaceNames('main'),
    space: 'main',
    lifecycle: { owner: 'local', actor: 'alice', uid: 'a'.repeat(26) },
    name: 'alice',
    onWritten: () => {},
  } as unknown as PostingPorts);

test.each([
  ['went unanswered', true, 'team', 'x', 'durable'],
  ['had another text', true, 'team', 'y', 'unknown'],
  ['was never sent', false, 'team', 'x', 'unknown'],
  ['went to another channel', true, 'talk', 'x', 'unknown'],
])(
  'the guarantee of a duplicate, where the first try %s',
  async (_, connected, first, text, guarantee) => {
    const answers = [unknown('timeout'), done({ seq: 1, duplicate: true })];
    const posting = postingWith(answers, connected);
    await posting.post(first, text, { id: 'job-1' });
    expect(await posting.post('team', 'x', { id: 'job-1' })).toMatchObject({
      value: { guarantee },
    });
  },
);

test('a post that may be stored is not called refused when its repeat falls into an election', async () => {
  const posting = postingWith([NO_STREAM, unknown('timeout'), NO_STREAM]);
  for (const kind of ['refused', 'unknown', 'unknown'])
    expect(await posting.post('team', 'x', { id: 'job-1' })).toMatchObject({ kind });
});

test('nor when its repeat meets a full store', async () => {
  const posting = postingWith([refused('store-full'), unknown('timeout'), refused('store-full')]);
  for (const kind of ['refused', 'unknown', 'unknown'])
    expect(await posting.post('team', 'x', { id: 'job-1' })).toMatchObject({ kind });
});

test.each([
  ['was stored', 'team', done({ seq: 1, duplicate: false })],
  ['went unanswered elsewhere', 'other', unknown('timeout')],
])('a duplicate proves nothing where another post with its id %s', async (_, channel, first) => {
  const posting = postingWith([first, unknown('timeout'), done({ seq: 1, duplicate: true })]);
  await posting.post(channel, 'y', { id: 'job-1' });
  await posting.post('team', 'x', { id: 'job-1' });
  expect(await posting.post('team', 'x', { id: 'job-1' })).toMatchObject({
    value: { guarantee: 'unknown' },
  });
});

test.each([
  ['was stored', done({ seq: 1, duplicate: false }), 'unknown'],
  ['went unanswered', unknown('timeout'), 'unknown'],
  ['was a duplicate itself', done({ seq: 1, duplicate: true }), 'durable'],
])(
  'the guarantee where a post elsewhere came between the tries and %s',
  async (_, other, guarantee) => {
    const posting = postingWith([unknown('timeout'), other, done({ seq: 1, duplicate: true })]);
    await posting.post('team', 'x', { id: 'job-1' });
    await posting.post('other', 'y', { id: 'job-1' });
    expect(await posting.post('team', 'x', { id: 'job-1' })).toMatchObject({
      value: { guarantee },
    });
  },
);
