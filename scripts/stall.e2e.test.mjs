import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { runProgram } from '../packages/testkit/src/index.ts';

const STALL = fileURLToPath(new URL('./stall.mjs', import.meta.url));
const stalled = (script) => runProgram(STALL, ['--', process.execPath, '-e', script]);

test('holds what its command starts, lets it go on, and keeps no signal from it', async () => {
  const run = stalled(`
    const busy = child_process.spawn(process.execPath, ['-e', 'for (;;);']);
    busy.on('exit', (_, signal) => process.exit(signal === 'SIGTERM' ? 7 : 1));
    const until = (state) => {
      while (!fs.readFileSync('/proc/' + busy.pid + '/stat', 'utf8').includes(') ' + state));
    };
    ['t', 'R', 't'].forEach(until);
    busy.kill('SIGTERM');`);
  expect(await run.exit()).toMatchObject({ code: 7 });
});

test('ends as a shell would where its command is killed', async () => {
  expect(await stalled('process.kill(process.pid, 9)').exit()).toMatchObject({ code: 137 });
});
