import path from 'node:path';
import { expect, test } from 'vitest';
import { namesIn } from '../src/names-in.ts';

test('a folder that is not there has no names, also below a file', () => {
  for (const above of [import.meta.dirname, import.meta.filename])
    expect(namesIn(path.join(above, 'nothing'))).toEqual([]);
});
