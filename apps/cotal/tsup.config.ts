import { readFileSync } from 'node:fs';
import path from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { appConfig, type Plugin } from '../../tsup.app.config.ts';
import { scriptOf, writeBytecode } from './src/bytecode.ts';

const VERBS = 'verbs.cjs';
const HEAD = `'use strict'; const __fileUrl = require('node:url').pathToFileURL(__filename).href;`;

/** Every function: the engine would leave each to its first call. */
function compileWhole(file: string): void {
  setFlagsFromString('--no-lazy');
  const script = scriptOf(VERBS, readFileSync(file)); // stack traces keep this name; the folder is a draft
  setFlagsFromString('--lazy'); // bytecode is for the flags with which it is written
  writeBytecode(file, script);
}

/** The verbs become one CommonJS file: `vm.Script` takes bytecode for no module (ADR 85). */
const verbs = (inputs: Set<string>): Plugin => ({
  name: 'verbs',
  setup(build) {
    build.onLoad({ filter: /src[\\/]run-verb\.ts$/ }, async (entry) => {
      const { outdir = 'bundle', define, ...common } = build.initialOptions;
      const outfile = path.resolve(outdir, VERBS);
      const { metafile } = await build.esbuild.build({
        ...common,
        entryPoints: [entry.path],
        outfile,
        format: 'cjs',
        splitting: false,
        supported: { 'dynamic-import': false },
        define: { ...define, 'import.meta.url': '__fileUrl' },
        banner: { js: HEAD },
        outExtension: {},
        plugins: [],
        sourcemap: true,
        metafile: true,
        write: true,
      });
      for (const input of Object.keys(metafile?.inputs ?? {})) inputs.add(input);
      compileWhole(outfile);
      return {
        contents: `import { requireCompiled } from './bytecode.ts';
          export const { runVerb } = requireCompiled(import.meta.dirname + '/${VERBS}');`,
      };
    });
  },
});

export default appConfig(verbs);
