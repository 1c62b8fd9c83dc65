import { timerSubject } from '@plane3/protocol';
import { type ContractAdapter, SESSION_CONTRACT } from '@plane3/schedule-writer/contract';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { SOON_AGAIN, sessionsOf, startSpace, type TestSpace } from './support/broker.ts';

let space: TestSpace;
// A broker for each case: one that deletes a stream twice in quick succession may keep its messages.
beforeEach(async () => {
  space = await startSpace();
});
afterEach(() => space.stop());

const pass = (ms: number): Promise<void> => new Promise((ok) => setTimeout(ok, ms));

async function broker(o: Partial<typeof SOON_AGAIN>): Promise<ContractAdapter> {
  const { names } = space;
  await space.makeStreams();
  const opened = await sessionsOf(space, o).open();
  if (opened.kind !== 'done') return expect.fail(JSON.stringify(opened));
  return {
    session: opened.value,
    prefix: names.prefix,
    wallMs: () => Date.now(),
    request: async (f) => {
      await space.agent.nc.request(f.subject, f.body, { timeout: 5_000 });
    },
    setStatus: (endpoint, timerId, s) => space.setStatus(timerId, s, endpoint),
    plant: async (t) => {
      const armed = timerSubject(names.prefix, { ...t, verb: 'armed' });
      await space.agent.nc.request(armed, 'planted', { timeout: 5_000 });
    },
    pass,
    close: () => opened.value.close(),
  };
}

describe('the session on a real broker', () => {
  for (const c of SESSION_CONTRACT)
    it(c.name, () => c.run(() => broker(c.name.includes('not answered') ? SOON_AGAIN : {})));
});
