import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { retireAgent } from '../src/agent-verbs.ts';
import * as context from '../src/context.ts';
import { answering } from './answering.ts';

// No `vi.mock`: unit tests share their modules, and another file may have loaded this one.
beforeEach(() => {
  const retired = [{ lifecycle: { uid: 'b' }, row: { keys: [] }, revision: 1 }];
  vi.spyOn(context, 'agentFiles').mockReturnValue([]);
  vi.spyOn(context, 'withAdmin').mockResolvedValue(retired);
});
afterEach(() => void vi.restoreAllMocks());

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
