// A CommonJS file with its bytecode beside it: to compile the verbs took a third of a short command (ADR 85).
import { readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { Script } from 'node:vm';
import { crc32 } from 'node:zlib';

const SUM_BYTES = 4;

/** Only the release of Node that made it finds it. */
export const bytecodeFileOf = (file: string): string =>
  `${file}.${process.version}-${process.arch}.bytecode`;

/** The engine checks lengths alone: it would run the bytecode of another source, and crash on a damaged one. */
const sumOf = (source: Buffer, bytecode: Buffer): number => crc32(bytecode, crc32(source));

export const scriptOf = (file: string, source: Buffer, bytecode?: Buffer): Script =>
  new Script(`(function (module, require, __filename, __dirname) {${source}\n})`, {
    filename: file,
    cachedData: bytecode,
  });

/** For the build, of what `script` has compiled so far. No program writes any. */
export function writeBytecode(file: string, script: Script): void {
  const bytecode = script.createCachedData();
  const sum = Buffer.alloc(SUM_BYTES);
  sum.writeUInt32BE(sumOf(readFileSync(file), bytecode));
  writeFileSync(bytecodeFileOf(file), Buffer.concat([bytecode, sum]));
}

function compiled(file: string): Script | undefined {
  // Flags of the engine void bytecode, and source maps are for what Node has loaded.
  const hasFlags = process.execArgv.some((flag) => !flag.startsWith('--v8-pool-size=')); // that one is Node's
  if (hasFlags || process.sourceMapsEnabled) return undefined;
  try {
    const kept = readFileSync(bytecodeFileOf(file));
    const [source, bytecode] = [readFileSync(file), kept.subarray(0, -SUM_BYTES)];
    const isWhole = kept.readUInt32BE(bytecode.length) === sumOf(source, bytecode);
    return isWhole ? scriptOf(file, source, bytecode) : undefined;
  } catch {
    return undefined; // none, or none that can be read
  }
}

/** As `require` of an absolute path. */
export function requireCompiled(file: string): unknown {
  const require = createRequire(file);
  const script = compiled(file);
  if (script === undefined) return require(file);
  const module = { exports: {} };
  script.runInThisContext()(module, require, file, path.dirname(file));
  return module.exports;
}
