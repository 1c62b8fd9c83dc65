export { runBroker } from './broker/listen.ts';
export { playSet, type SetResult, showSeed } from './set.ts';
