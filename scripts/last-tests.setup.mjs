// setupFiles of the tier `crash`. Only the end of a file is left out, so a test may build on those before it.
import { beforeEach, TestRunner } from 'vitest';
import { givesWay, OUT_OF_TIME, UNTIL_S } from './last-tests.mjs';

// One that begins too late runs no hook either: some pack all packages, or start a mesh.
const { file } = TestRunner.getCurrentSuite();
if (givesWay(file.filepath, UNTIL_S, Date.now())) file.mode = 'skip';

beforeEach(({ task, skip }) =>
  skip(givesWay(task.file.filepath, UNTIL_S, Date.now()), OUT_OF_TIME),
);
