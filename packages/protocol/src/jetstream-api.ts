/** Subjects of JetStream's API, and the head under which the dangerous part of it is served. */
export const API_HEAD = '$JS.API';

/** The tag of a credential that names its private head: `api:<head>`. */
const HEAD_TAG = 'api:';

/**
 * Calls that destroy, or depose, on a body that the broker itself may write: nothing at all, or hardly more than
 * a sequence.
 */
const DESTROYS = /^(STREAM\.(PURGE|DELETE|MSG\.DELETE)|CONSUMER\.(DELETE|LEADER\.STEPDOWN))\./;

/**
 * The private head of a credential, the public one for a credential without. Whoever may publish
 * anything can have the broker itself send an empty message to any subject of the account. So where
 * agents live, what destroys on such a body is served under a head that they do not know.
 */
export const privateHeadOf = (tags: readonly string[] | undefined): string =>
  tags?.find((t) => t.startsWith(HEAD_TAG))?.slice(HEAD_TAG.length) ?? API_HEAD;

export const privateHeadTag = (head: string): string => `${HEAD_TAG}${head}`;

/** The subject of a call: `operation` is what follows the head. */
export const apiSubject = (operation: string, privateHead: string): string =>
  `${DESTROYS.test(operation) ? privateHead : API_HEAD}.${operation}`;

/** Where an account's token leads a call that is barred for a while: `<head>.<since, s>.<the call>` (ADR 132). */
export const BARRED_HEAD = 'barred';
const BARRED = new RegExp(`^${BARRED_HEAD}\\.\\d+\\.`);

/** The subject as it was published, of one that a refusal of the broker names. */
export const unbarred = (subject: string): string => subject.replace(BARRED, '');

/** As a log or an answer may tell it: the private head is a secret. */
export const shownSubject = (subject: string, privateHead: string): string =>
  subject.startsWith(`${privateHead}.`) ? API_HEAD + subject.slice(privateHead.length) : subject;
