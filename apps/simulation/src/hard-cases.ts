/** A set of fewer seeds may miss one by chance. */
export const SEEDS_FOR_ALL_CASES = 300;

/**
 * What a set of runs has to have met. One that never did proves less than it seems to: either
 * the workload or the daemon has changed.
 */
export const HARD_CASES = [
  'bad post',
  'mention copied',
  'copies in a run',
  'surfaced again',
  'joined again',
  'right taken away',
  'member died',
  'member retired',
  'confirmed a durable copy',
  'confirmed a live copy',
  'timer asked for',
  'answer aimed at somebody',
  'told a loss: store-limit',
  'daemon killed',
  'last words late',
  'daemon stalled',
  'broker killed',
  'power lost',
  'inbox lost its tail',
  'dlv lost its tail',
  'bucket put back',
  'class changed',
  'connection cut',
  'answers late',
  'answers twice',
  'answers lost',
  'acks forged',
  'partition',
  'slow network',
  'clock jumped',
  'credentials torn',
  'ended: lease-lost',
  'refused: lease-held',
  'hand-over of a stale daemon refused',
  'shard taken over',
] as const;
