import { Plane3Error } from '@plane3/protocol';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { retireAgent, setAgent } from '../src/agent-verbs.ts';
import { evict } from '../src/connection-verbs.ts';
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

test.each<[string, (mesh: context.MeshContext) => Promise<unknown>]>([
  ['set', (mesh) => setAgent(mesh, 'bob', { read: ['team'] })],
  ['retire', (mesh) => retireAgent(mesh, 'bob')],
  ['evict', (mesh) => evict(mesh, 'bob', { revoke: true })],
])('%s says that it may be half done where the broker fails it', async (_, verb) => {
  for (const code of [
    'broker-unreachable',
    'credential-refused',
    'conflict',
    'failed-precondition',
    'agent-unknown',
  ] as const) {
    vi.mocked(context.withAdmin).mockRejectedValue(new Plane3Error(code));
    const { mesh, out } = answering(() => undefined);
    await expect(verb(mesh)).rejects.toMatchObject({ code });
    expect(out.warn.mock.calls.flat()).toEqual(
      code === 'agent-unknown' ? [] : [expect.stringContaining('half done')],
    );
  }
});
