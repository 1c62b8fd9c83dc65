import type { LinkEvent } from '@plane3/link';
import type { Logger } from './log.ts';

/** One line per state change; what repeats is at debug. */
export function logLink(log: Logger, name: string, e: LinkEvent): void {
  const component = `link.${name}`;
  if (e.planned === true) log.debug({ event: `link.${e.kind}`, component }, 'dials anew');
  else if (e.kind === 'permission-denied')
    log.warn({ event: 'link.denied', component, ...e.denial }, 'the broker refused a subject');
  else if (e.kind === 'disconnected')
    log.warn({ event: 'link.lost', component, server: e.detail }, 'connection lost');
  else if (e.kind === 'reconnected')
    log.info({ event: 'link.restored', component, server: e.detail }, 'connection restored');
  else if (e.kind === 'credential-unavailable')
    log.warn(
      { event: 'link.credential-unavailable', component, detail: e.detail },
      'no credential that may be presented; tried again with back-off',
    );
  else if (e.kind === 'credential-refused')
    log.warn(
      { event: 'link.credential-refused', component, detail: e.detail },
      'the broker refuses the credential; tried again with back-off',
    );
  else if (e.kind === 'transport-refused')
    log.warn(
      { event: 'link.transport-refused', component, detail: e.detail },
      'TLS with the broker fails; tried again',
    );
  else if (e.kind === 'flooded')
    log.warn(
      { event: 'link.flooded', component, consumer: e.detail },
      'an agent has the broker pour this consumer’s messages into the connection, which may break',
    );
  else log.debug({ event: `link.${e.kind}`, component, detail: e.detail }, e.kind);
}
