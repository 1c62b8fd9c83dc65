import { hasUnreadHeaders, type Msg } from '@plane3/link';
import type { RequestFacts } from '../model.ts';

/** Of headers that were not all read nobody can say that none is forbidden. */
export const factsOf = (m: Msg): RequestFacts => ({
  subject: m.subject,
  headerNames: hasUnreadHeaders(m) ? undefined : (m.headers?.keys() ?? []),
  body: m.data,
});
