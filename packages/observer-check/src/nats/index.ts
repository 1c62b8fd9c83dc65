export { type CheckObserverOptions, checkObserver } from './check-observer.ts';
export { jwtDecoder } from './decoder.ts';
export { type Disconnect, hearDisconnects, wasLastListener } from './disconnects.ts';
export { FileSecrets } from './file-secrets.ts';
export { NatsConnectionKicker } from './kicker.ts';
export {
  NatsConnectionListing,
  type NatsConnectionListingOptions,
  NatsSubscriptionListing,
} from './listing.ts';
export { sendingRates, subscriptionCounts } from './senders.ts';
export { connectedUsers } from './users.ts';
