import {
  causeOf,
  done,
  type Outcome,
  refused,
  SharedReads,
  thrownText,
  unknown,
} from '@plane3/protocol';
import { placeToProve } from './carry-over.ts';
import type {
  Frontier,
  JoinPlace,
  MembershipRow,
  PlaceLeft,
  StoreRefusal,
  WriteRefusal,
} from './membership.ts';
import type { Decision, Event, KeyEvent } from './model.ts';
import type { RegistryPorts } from './ports.ts';

/** Decisions that a port answers, each by exactly one event. */
export type Question = Extract<
  Decision,
  {
    kind:
      | 'ask-right'
      | 'read-positions'
      | 'read-age'
      | 'read-place'
      | 'read-for-sweep'
      | 'write-row'
      | 'remove-row'
      | 'read-row'
      | 'catch-up'
      | 'close-boundary';
  }
>;

/**
 * Looks at different posts at a time, for their ages and for the places of joins each. The broker tells a time only
 * with the whole post, 1.4 MB in its answer, and cuts off a connection for which 64 MiB wait.
 */
const POST_READS_MAX = 8;

/** A port that throws is a defect of its adapter; what it did is `unknown`, like a lost answer. */
async function guarded<T>(call: () => Promise<T>, otherwise: (cause: string) => T): Promise<T> {
  try {
    return await call();
  } catch (e) {
    return otherwise(`the port threw: ${thrownText(e)}`);
  }
}

/** The ports as the machine asks them. Positions are read once for all who wait for them. */
export class PortQuestions {
  readonly #ports: RegistryPorts;
  readonly #frontiers: SharedReads<'frontier', Outcome<Frontier>>;
  readonly #storeSeqs: SharedReads<'last', Outcome<number, StoreRefusal>>;
  readonly #ages: SharedReads<number, Outcome<number | undefined>>;
  /** By their JSON: each row has its own object. */
  readonly #places: SharedReads<string, Outcome<PlaceLeft>>;

  constructor(ports: RegistryPorts) {
    const { frontier, store } = ports;
    this.#ports = ports;
    this.#frontiers = new SharedReads(() => guarded(() => this.#frontier(), unknown), 1);
    this.#storeSeqs = new SharedReads(() => guarded(() => store.lastSeq(), unknown), 1);
    this.#ages = new SharedReads(
      (cursor) => guarded(() => frontier.ageBehind(cursor), unknown),
      POST_READS_MAX,
    );
    this.#places = new SharedReads(
      (place) => guarded(() => frontier.lastLeftOf(JSON.parse(place) as JoinPlace), unknown),
      POST_READS_MAX,
    );
  }

  async ask(d: Question): Promise<Event> {
    if (d.kind === 'read-for-sweep') return this.#readForSweep();
    const { store, rights, catchUp, boundary } = this.#ports;
    const at: KeyEvent = { key: d.key, token: d.token };
    switch (d.kind) {
      case 'ask-right': {
        const ask = (): ReturnType<typeof rights.ask> => rights.ask(d.member, d.channel);
        const answer = await guarded(ask, () => 'cannot-tell' as const);
        return { kind: 'right-answered', ...at, answer };
      }
      case 'read-positions': {
        const [frontier, storeSeq] = await Promise.all([
          this.#frontiers.ask('frontier'),
          d.withStoreSeq ? this.#storeSeqs.ask('last') : done(0),
        ]);
        return { kind: 'positions-read', ...at, frontier, storeSeq };
      }
      case 'read-age':
        return { kind: 'age-read', ...at, ageMs: await this.#ages.ask(d.behind) };
      case 'read-place': {
        const o = await this.#places.ask(JSON.stringify(d.place));
        const left = o.kind === 'done' ? done({ ...d.place, seq: o.value.seq }) : o;
        return { kind: 'place-read', ...at, left };
      }
      case 'write-row':
        return this.#write(d);
      case 'remove-row': {
        const outcome = await guarded(() => this.#remove(d), unknown);
        return { kind: 'write-answered', ...at, outcome };
      }
      case 'read-row': {
        const outcome = await guarded(() => store.read(d.key), unknown);
        return { kind: 'row-read', ...at, outcome };
      }
      case 'catch-up': {
        const { row, from, to } = d;
        const outcome = await guarded(() => catchUp.copy({ row, from, to }), unknown);
        return { kind: 'catch-up-answered', ...at, outcome };
      }
      case 'close-boundary': {
        const { member, channel, generation, incarnation, leaveCursor } = d;
        const outcome = await guarded(
          () => boundary.close({ member, channel, generation, incarnation, leaveCursor }),
          unknown,
        );
        return { kind: 'boundary-closed', ...at, outcome };
      }
    }
  }

  /** Whether one of the rows was carried over to a place that a later power cut has taken. */
  async isAnyCarriedTooFar(rows: readonly MembershipRow[]): Promise<Outcome<boolean>> {
    const places = rows.flatMap((row) => placeToProve(row) ?? []);
    const asked = places.map((place) => this.#places.ask(JSON.stringify(place)));
    for (const left of await Promise.all(asked)) {
      if (left.kind !== 'done') return left;
      if (left.value.isLost) return done(true);
    }
    return done(false);
  }

  async #frontier(): Promise<Outcome<Frontier>> {
    const { frontier, forgotten } = this.#ports;
    const read = await frontier.read();
    if (read.kind !== 'done' || forgotten === undefined) return read;
    return done({ ...read.value, forgottenSeq: forgotten.seqIn(read.value.incarnation) });
  }

  /**
   * A join is answered by its activation, and what is posted from then on has to lie behind its cursor. A power cut
   * since that was read may have taken the posts up to there; the row, written now, would not show it (ADR 92).
   */
  async #write({
    key,
    token,
    row,
    expected,
  }: Extract<Question, { kind: 'write-row' }>): Promise<Event> {
    const answered = { kind: 'write-answered', key, token } as const;
    if (row.state === 'active' && row.joinCursor > 0) {
      const end = await this.#frontiers.ask('frontier');
      if (end.kind !== 'done')
        return { ...answered, outcome: unknown(`frontier: ${causeOf(end)}`) };
      if (end.value.incarnation === row.incarnation && end.value.seq < row.joinCursor)
        return { kind: 'end-lost' };
      const isLost = await this.isAnyCarriedTooFar([row]);
      if (isLost.kind !== 'done')
        return { ...answered, outcome: unknown(`place of the join: ${causeOf(isLost)}`) };
      if (isLost.value) return { kind: 'end-lost' };
    }
    const outcome = await guarded(() => this.#ports.store.write(key, row, expected), unknown);
    return { ...answered, outcome };
  }

  async #remove(
    d: Extract<Question, { kind: 'remove-row' }>,
  ): Promise<Outcome<number, WriteRefusal>> {
    const { store, forgotten } = this.#ports;
    if (d.forgets !== undefined && forgotten !== undefined) {
      const noted = await forgotten.note(d.forgets);
      if (noted.kind !== 'done') return refused('rejected', 'its leave could not be noted');
    }
    return store.remove(d.key, d.expected);
  }

  /** Rows that are not proved current are no ground to remove any. */
  async #readForSweep(): Promise<Event> {
    const frontier = this.#ports.store.isCurrent()
      ? await this.#frontiers.ask('frontier')
      : unknown('the memberships are not current');
    return { kind: 'sweep-read', frontier, nowMs: this.#ports.clock.monotonicMs() };
  }
}
