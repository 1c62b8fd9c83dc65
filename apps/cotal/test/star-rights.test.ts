import { expect, test } from 'vitest';
import { unprovedStars } from '../src/star-rights.ts';

test('a right that ends in a star is warned of on a broker that is not known to hold it', () => {
  const read = ['team', 'ops.*', '*'];
  expect(unprovedStars(read, '2.12.4')).toContain('with ops.*, * nats-server');
  expect(unprovedStars(read, '2.14.0')).toBeUndefined();
  expect(unprovedStars(['ops.>', '*.log'], '2.12.4')).toBeUndefined();
});
