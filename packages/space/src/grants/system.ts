import { type GrantLine, ownInbox, pub, sub } from './lines.ts';

/** Profiles of the broker's system account. Each does one thing and reads nothing else. */

export const membershipObserverLines = (account: string, userKey: string): GrantLine[] => [
  ownInbox(userKey),
  pub(`$SYS.REQ.ACCOUNT.${account}.CONNZ`, 'lists the connections of this one account'),
  sub(`$SYS.ACCOUNT.${account}.CONNECT`, 'sees who comes'),
  sub(`$SYS.ACCOUNT.${account}.DISCONNECT`, 'sees who goes'),
];

export const connectionEvictorLines = (userKey: string): GrantLine[] => [
  ownInbox(userKey),
  pub('$SYS.REQ.SERVER.*.KICK', 'ends a connection'),
];

/** The broker checks the operator's signature on what is pushed; the right alone forges nothing. */
export const claimsPusherLines = (account: string, userKey: string): GrantLine[] => [
  ownInbox(userKey),
  pub('$SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP', 'reads who is revoked already, and which keys sign'),
  pub('$SYS.REQ.CLAIMS.UPDATE', 'makes a revocation known'),
  pub(`$SYS.REQ.ACCOUNT.${account}.JSZ`, 'finds the reads of history that no list shows'),
];

export const HEALTH_SUBJECT = '$SYS.REQ.SERVER.PING.HEALTHZ';
export const ROUTES_SUBJECT = '$SYS.REQ.SERVER.PING.ROUTEZ';

export const healthReaderLines = (userKey: string): GrantLine[] => [
  ownInbox(userKey),
  pub(HEALTH_SUBJECT, 'finds the streams whose write has failed'),
  pub('$SYS.REQ.ACCOUNT.*.JSZ', 'finds the replicas that are behind'),
  pub(ROUTES_SUBJECT, 'finds two brokers that do not reach each other'),
];
