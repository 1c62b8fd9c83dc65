import { expect, test, vi } from 'vitest';
import type { MeshContext } from '../src/context.ts';
import { mentionsOf } from '../src/mentions.ts';

test('it is said that the name of an unknown principal is a guess', async () => {
  const warn = vi.fn();
  const mesh = { paths: { agentsFolder: '/no/such/folder' }, record: {}, out: { warn } };
  expect(await mentionsOf(mesh as unknown as MeshContext, ['ann', 'local.bob'])).toEqual([
    'ann',
    'bob',
  ]);
  expect(warn.mock.calls).toEqual([[expect.stringContaining('does not know local.bob')]]);
});
