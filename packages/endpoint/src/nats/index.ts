export {
  Caller,
  type CallerOptions,
  type CallerStats,
  type CallFailure,
  type CallOptions,
  type CallResult,
  DENIED_KIND,
  NO_RESPONDERS_KIND,
  wrongRailOf,
} from './call.ts';
export { type ConnectionListener, watchConnection } from './connection-watch.ts';
export { Inbox, type InboxEvent } from './inbox.ts';
export { type ContractRefusal, publishContracts } from './publish-contracts.ts';
export {
  type ClassRequest,
  type EndpointFault,
  EndpointServer,
  type EndpointStats,
  type ServeOptions,
  serve,
} from './serve.ts';
