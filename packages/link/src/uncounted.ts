/**
 * Any agent can have an answer of the broker stored under a subject with the sign DEL, which no name has. Consumers
 * and the leader may give such a message, and mostly none of them counts it (ADR 120).
 */
export const isUncounted = (subject: string): boolean => subject.includes('\x7f');
