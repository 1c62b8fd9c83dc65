// setupFiles of the tiers that run daemons: a failure may never come again, and its message is all that is left of a run elsewhere.
import { afterEach } from 'vitest';
import { serving } from './running-daemon.ts';

afterEach(({ task }) => {
  const [error] = task.result?.errors ?? [];
  if (error !== undefined) for (const daemon of serving) error.message += `\n${daemon.told()}`;
});
