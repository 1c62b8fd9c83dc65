// Given to Node with `--import`: the built file of `PLANE3_MUTANT` is loaded with that fault in it,
// by this process and its children. Nothing on the disk is touched.
import { register } from 'node:module';
import { isMainThread } from 'node:worker_threads';

const { url, source } = JSON.parse(process.env.PLANE3_MUTANT);

export const load = (asked, context, next) =>
  asked === url ? { format: 'module', source, shortCircuit: true } : next(asked, context);

// Node loads this file once more, in the thread that runs the hook.
if (isMainThread) register(import.meta.url);
