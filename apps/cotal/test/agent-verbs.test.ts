import { expect, test, vi } from 'vitest';
import { retireAgent } from '../src/agent-verbs.ts';
import { answering } from './answering.ts';

vi.mock('../src/context.ts', async (original) => ({
  ...(await original<object>()),
  agentFiles: () => [],
  withAdmin: async () => [{ lifecycle: { uid: 'b' }, row: { keys: [] }, revision: 1 }],
}));

test.each([
  ['deadline-exceeded', 'cotal status', { ok: false, code: 'deadline-exceeded' }],
  ['not-serving', 'cotal up', undefined],
])('rights that are not confirmed: %s, %s', async (code, hint, answer) => {
  await expect(retireAgent(answering(() => answer).mesh, 'bob')).rejects.toMatchObject({
    code,
    message: expect.stringContaining('rights recorded'),
    help: expect.stringContaining(hint),
  });
});
