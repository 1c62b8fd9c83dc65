// The unit tests of one package with one fault in it: the source on the disk is not touched.
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';

const root = fileURLToPath(new URL('../..', import.meta.url));
const mutant = JSON.parse(process.env.PLANE3_MUTANT);
const conditions = ['@plane3/source'];

export default defineConfig({
  root,
  resolve: { conditions },
  ssr: { resolve: { conditions } },
  plugins: [
    {
      name: 'mutant',
      enforce: 'pre',
      transform: (code, id) =>
        path.relative(root, id.split('?')[0]) === mutant.file
          ? code.replace(mutant.from, () => mutant.to)
          : undefined,
    },
  ],
  test: {
    include: [`packages/${mutant.pkg}/test/**/*.test.ts`],
    exclude: ['**/*.{broker,crash,e2e}.test.ts'],
    fsModuleCache: false, // it goes by the source on the disk, and would answer for the plugin
    pool: 'threads',
    isolate: false,
    testTimeout: 60_000,
    bail: 1,
    reporters: [['json', { stdout: true }]],
  },
});
