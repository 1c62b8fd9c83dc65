/** Why a member does nothing any more: the cause of each `unknown` that it answers then. */
export const CLOSED = 'the member was closed';
