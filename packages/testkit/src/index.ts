export { type Certificates, makeCertificates } from './certificates.ts';
export { makeDir, pauseProcess, runDir } from './children.ts';
export { type NatsCluster, startCluster } from './cluster.ts';
export { type Disk, mountDisk } from './disk.ts';
export { type EventuallyOptions, eventually, onceKnown } from './eventually.ts';
export { Lines } from './lines.ts';
export { keptBytesEach, liveBytes, liveObjects } from './memory.ts';
export { type NatsOptions, type NatsProc, startNats } from './nats.ts';
export { pathsBelow } from './paths-below.ts';
export {
  type Exit,
  type Program,
  type ProgramOptions,
  runProgram,
  spawnDaemon,
} from './program.ts';
export { type Direction, type Relay, startRelay } from './relay.ts';
export { failReads } from './unreadable.ts';
