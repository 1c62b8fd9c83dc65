export { extractOne } from './archive.ts';
export { type HostProbe, hostProbe } from './host-probe.ts';
export {
  type IdentityClaim,
  identify,
  ownIdentity,
  type ProcessIdentity,
  type Standing,
  stillRunning,
} from './identity.ts';
export {
  type BrokerSource,
  type LocatedBroker,
  type LocateOptions,
  locateBroker,
} from './locate.ts';
export { logLinesOf } from './log-lines.ts';
export {
  type PidFile,
  type PidRecord,
  readPidFile,
  removePidRecord,
  runningOf,
  takeStartLock,
  writePidRecord,
} from './pid-record.ts';
export type { PackagePin, Pins, ReleasePin } from './pins.ts';
export {
  freePort,
  isAddressHere,
  isPortTaken,
  isReached,
  type Listener,
  listenerOf,
} from './port.ts';
export {
  awaitBroker,
  type BrokerFacts,
  type BrokerRecord,
  type FoundBroker,
  findBroker,
  folderIdOf,
  stopBroker,
} from './record.ts';
export { reloadBroker } from './reload.ts';
export {
  type BrokerOutput,
  type Exit,
  type RunningBroker,
  type StartOptions,
  startBroker,
} from './start.ts';
export { STOP_GRACE_MS, type StopOptions, type Stopped, stopProcess } from './stop.ts';
export { brokerConfigIn, startedFor, stopUnrecorded } from './unrecorded.ts';
export { versionOf } from './version.ts';
