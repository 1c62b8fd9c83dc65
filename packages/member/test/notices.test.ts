import { done } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { Mailbox } from '../src/mailbox.ts';
import { givenUp, lost } from '../src/notices.ts';

test('a page of losses crowds out no other notice', () => {
  const mailbox = new Mailbox();
  const confirm = async () => done(undefined);
  mailbox.notice(givenUp('local.bob', 'before', 'no'));
  for (let to = 1; to <= 300; to++)
    mailbox.notice(lost({ channel: 'team', from: to, to, why: 'evicted', confirm }));
  mailbox.notice(givenUp('local.bob', 'behind', 'no'));
  expect(mailbox.takeNotices().filter((n) => n.reason === 'given-up')).toHaveLength(2);
});
