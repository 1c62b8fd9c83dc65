// setupFiles of the tier `crash`. Only the end of a file is left out, so a test may build on those before it.
import { beforeEach } from 'vitest';
import { givesWay, OUT_OF_TIME } from './last-tests.mjs';

const untilS = process.env.PLANE3_LAST_TESTS_UNTIL_S;

beforeEach(({ task, skip }) => skip(givesWay(task.file.filepath, untilS, Date.now()), OUT_OF_TIME));
