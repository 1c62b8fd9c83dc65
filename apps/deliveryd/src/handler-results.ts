import type { EndpointCode, HandlerResult } from '@plane3/endpoint';

export const no = (
  code: EndpointCode,
  message: string,
  outcome: 'not-executed' | 'unknown' = 'not-executed',
): HandlerResult<never> => ({ ok: false, code, message, outcome });

export const yes = <T>(data: T): HandlerResult<T> => ({ ok: true, data });

/** An answer is on its way at least this long before its caller's deadline. */
export const ANSWER_SLACK_MS = 200;
