/** Set by the broker on what it makes or answers itself; a frame, row or request that bears one is hostile. */
export const BROKER_HEADERS = [
  'Nats-Stream',
  'Nats-Subject',
  'Nats-Sequence',
  'Nats-Time-Stamp',
] as const;

/** Those of them that a message bears, as the broker spells them, whatever their values. */
export const brokerHeadersIn = (headerNames: readonly string[]): string[] =>
  BROKER_HEADERS.filter((name) => headerNames.includes(name));
