import type { Counters } from './counters.ts';
import type { ModalHandOver } from './direct/modal.ts';
import type { MemberState } from './model.ts';
import { oldestUnconfirmed, type Unconfirmed } from './oldest.ts';
import type { Withholding } from './release-policy.ts';
import type { ReaderTerm } from './term.ts';

/** Whether it is well. It takes no longer to tell with many members than with one. */
export interface ReaderCondition {
  readonly phase: 'stopped' | 'starting' | 'serving' | 'ended';
  /** The hand-over stream was not there at the last look: nothing is handed over, nothing is lost. */
  readonly handOverMissing: boolean;
  /** Members whose entries only the watchdog has found, twice in a row: something is not told of. */
  readonly untold: number;
}

/** For this every member that is there is looked at, and every copy that is out. */
export interface ReaderStatus extends ReaderCondition {
  readonly attached: number;
  /** Of them, handed over to directly and not by their durables. */
  readonly direct: number;
  readonly lingering: number;
  /** Of each durable that cannot be made right, why: its member's entries wait in the store. */
  readonly unfitDurables: readonly string[];
  /** Copies within reach of members now. */
  readonly handedOver: number;
  /** Entries that were passed over for members that are there. Those of the absent are not judged. */
  readonly withheld: Readonly<Record<Withholding, number>>;
  readonly openPublishes: number;
  /** Confirmed or disposed of, waiting for the fan-out cursor or for an answer. */
  readonly leavingParked: number;
  /** Of what is handed over; `undefined`: everything that is out was confirmed. */
  readonly oldestUnconfirmed: Unconfirmed | undefined;
  readonly counters: Counters;
}

export const conditionOf = (
  term: ReaderTerm | undefined,
  phase: ReaderCondition['phase'],
): ReaderCondition => ({
  phase,
  handOverMissing: term?.handOverMissing ?? false,
  untold: term?.untold.size ?? 0,
});

/** What of it a term knows; without one nobody is there. */
export function statusOf(
  term: ReaderTerm | undefined,
  modes: ModalHandOver,
  wallMs: number,
): Omit<ReaderStatus, keyof ReaderCondition | 'counters'> {
  const states = [...(term?.desks.values() ?? [])].map((desk) => desk.state);
  const count = { attached: 0, direct: 0, lingering: 0, handedOver: 0 };
  for (const state of states) {
    if (state.attachment === 'attached') {
      count.attached++;
      if (modes.modeOf(state.member) === 'direct') count.direct++;
    }
    if (state.attachment === 'lingering') count.lingering++;
    count.handedOver += state.byCopy.size;
  }
  return {
    unfitDurables: term?.keeper.unfit ?? [],
    ...count,
    withheld: withheldOf(states),
    openPublishes: term?.issuer.open ?? 0,
    leavingParked: term?.leaver.parked ?? 0,
    oldestUnconfirmed: oldestUnconfirmed(states, wallMs),
  };
}

function withheldOf(states: readonly MemberState[]): ReaderStatus['withheld'] {
  const sum = (reason: Withholding): number =>
    states.reduce((n, s) => n + (s.passedOver.get(reason) ?? 0), 0);
  return {
    'no-right': sum('no-right'),
    'over-ceiling': sum('over-ceiling'),
    'no-membership': sum('no-membership'),
    'outside-interval': sum('outside-interval'),
    'on-hold': sum('on-hold'),
  };
}
