import { spaceNames } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { lacksReplicas } from '../src/external-broker.ts';

const names = spaceNames('main');
const { chat, dlv, inbox } = names.streams;

const lacksWith = (stream: string, found: { replicas?: number }) =>
  lacksReplicas(names, 3, async (_, specs) =>
    specs.map((s) => (s.config.name === stream ? found : { replicas: 3 })),
  );

test.each([chat, dlv, inbox])('replicas are awaited where only %s was scaled down', async (s) => {
  expect(await lacksWith(s, { replicas: 1 })).toBe(true);
});

test('not for a stream that is missing', async () => {
  expect(await lacksWith(chat, {})).toBe(false);
});
