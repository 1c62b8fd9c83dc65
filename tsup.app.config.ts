import { copyFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Options } from 'tsup';

export type Plugin = NonNullable<Options['esbuildPlugins']>[number];

// `import.meta.dirname` would be that of the app whose configuration takes this one in.
const deliveryd = fileURLToPath(new URL('apps/deliveryd', import.meta.url));
const charts = path.dirname(
  createRequire(path.join(deliveryd, 'package.json')).resolve('uplot/dist/uPlot.min.css'),
);

/** Of the app that is bundled, in whose folder this runs. */
const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string };

/** The daemon's status page lies beside the bundle: the daemon reads it when it is to be shown. */
const page: Plugin = {
  name: 'page',
  setup(build) {
    build.onEnd(() => {
      const outdir = build.initialOptions.outdir ?? 'bundle';
      mkdirSync(outdir, { recursive: true }); // what esbuild made is written after this
      for (const f of readdirSync(path.join(deliveryd, 'page')))
        copyFileSync(path.join(deliveryd, 'page', f), path.join(outdir, f));
      for (const f of ['uPlot.iife.min.js', 'uPlot.min.css'])
        copyFileSync(path.join(charts, f), path.join(outdir, f));
    });
  },
};

/** Whose code lies in the bundle, with its licence: that is all that most of them ask for. */
function notices(inputs: readonly string[]): string {
  const packageOf = /^(.*node_modules\/(?:@[^/]+\/)?[^/]+)\//;
  const folders = new Set(inputs.flatMap((file) => packageOf.exec(file)?.[1] ?? []));
  const texts = [...folders].sort().map((folder) => {
    const { name, version, license } = JSON.parse(
      readFileSync(path.join(folder, 'package.json'), 'utf8'),
    );
    const files = readdirSync(folder).filter((f) => /^(licen[cs]e|notice|copying)/i.test(f));
    const text = files.map((f) => readFileSync(path.join(folder, f), 'utf8').trim());
    return [`${name} ${version}: ${license}`, ...text].join('\n\n');
  });
  return `${texts.join(`\n\n${'-'.repeat(80)}\n\n`)}\n`;
}

const licences = (besides: ReadonlySet<string>): Plugin => ({
  name: 'licences',
  setup(build) {
    build.initialOptions.metafile = true;
    build.onEnd(({ metafile }) => {
      const outdir = build.initialOptions.outdir ?? 'bundle';
      mkdirSync(outdir, { recursive: true });
      writeFileSync(
        path.join(outdir, 'LICENCES.txt'),
        notices([...Object.keys(metafile?.inputs ?? {}), ...besides, `${charts}/`]),
      );
    });
  },
});

// A few files with everything in them: half the start time, and nothing left to install. What is
// imported on demand is a file of its own (ADR 54).
const common: Options = {
  entry: ['src/main.ts'],
  format: ['esm'],
  platform: 'node',
  target: 'node26',
  outDir: 'bundle',
  clean: true,
  dts: false,
  sourcemap: true,
  splitting: true,
  noExternal: [/.*/],
  define: { 'process.env.PLANE3_VERSION': JSON.stringify(version) },
  esbuildOptions(options) {
    // Keys and tokens by the platform: see the comment there.
    options.alias = {
      tweetnacl: fileURLToPath(new URL('packages/link/src/ed25519.ts', import.meta.url)),
    };
    // Less to parse at every start; names stay, so that a stack trace can be read.
    options.minifyWhitespace = true;
    options.minifySyntax = true;
    options.conditions = ['@plane3/source', 'node', 'import', 'default'];
  },
  // CommonJS dependencies ask for these at run time.
  banner: {
    js: [
      "import { createRequire as __createRequire } from 'node:module';",
      "import { fileURLToPath as __fileURLToPath } from 'node:url';",
      'const require = __createRequire(import.meta.url);',
      'const __filename = __fileURLToPath(import.meta.url);',
      "const __dirname = __fileURLToPath(new URL('.', import.meta.url));",
    ].join('\n'),
  },
};

/** `own`: plugins of the app; they note in `inputs` the files that they bundle by themselves. */
export function appConfig(...own: ((inputs: Set<string>) => Plugin)[]): Options {
  const inputs = new Set<string>();
  return { ...common, esbuildPlugins: [...own.map((p) => p(inputs)), page, licences(inputs)] };
}
