/** A follower answers its leader each second; the broker calls it offline much later. */
const HEARD_WITHIN_NS = 3e9;

/** Whether the leader of a stream hears that follower. Of one that was never heard the time is 0. */
export const isHeard = (p: { readonly active: number; readonly current: boolean }): boolean =>
  p.active <= HEARD_WITHIN_NS && (p.active > 0 || p.current);
