import { expect, test } from 'vitest';
import { lacksReplicas } from '../src/external-broker.ts';

test('replicas are awaited where a single stream was scaled down', () => {
  expect(lacksReplicas([{ replicas: 3 }, { replicas: 1 }], 3)).toBe(true);
});

test('not for a stream that is missing', () => {
  expect(lacksReplicas([{ replicas: 3 }, {}], 3)).toBe(false);
});
