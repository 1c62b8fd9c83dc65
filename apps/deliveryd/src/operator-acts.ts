import type { DeliveryHandlers, HandlerContext, HandlerResult } from '@plane3/endpoint';
import {
  done,
  isChannel,
  type LifecycleKey,
  type Outcome,
  parseEntryId,
  parseLifecycle,
  principalId,
} from '@plane3/protocol';
import type { EntryStore, Released } from '@plane3/reader';
import { BODY_SLICE_MAX, type LetterDone, type StoresMet } from './dead-letters.ts';
import { Explainer, type ExplainerParts } from './explaining.ts';
import { ANSWER_SLACK_MS, no, yes } from './handler-results.ts';
import { LateRights } from './late-rights.ts';
import type { Logger } from './log.ts';
import { type PausingParts, pausing } from './pausing.ts';

/** Letters of one answer, unless fewer are asked for. */
const LETTERS_MAX = 200;

export interface OperatorActParts
  extends ExplainerParts,
    Pick<PausingParts, 'reader' | 'holds' | 'onDrain'> {
  readonly entries: Pick<EntryStore, 'members'>;
  readonly log: Logger;
}

const UNREAD = no('unavailable', 'the dead letters cannot be read');

/** What an operator does with single entries: looks, explains, releases, retries, drops. */
export function operatorActs(p: OperatorActParts): DeliveryHandlers {
  const explainer = new Explainer(p);
  const late = new LateRights(p.rights);
  return {
    ...pausing({ ...p, lifecyclesOf: (asked) => lifecyclesOf(p, asked) }),
    'dead-letters': async (_, a) => {
      if (a.id !== undefined) return oneLetter(p, a.id, a.from ?? 0);
      const members = a.member === undefined ? undefined : await ownersOf(p, a.member);
      if (members !== undefined && members.kind !== 'done') return UNREAD;
      const listed = await p.letters.list(
        {
          ...(members === undefined ? {} : { members: members.value }),
          ...(a.reason === undefined ? {} : { reason: a.reason }),
        },
        a.after ?? 0,
        a.max ?? LETTERS_MAX,
      );
      if (listed.kind !== 'done') return UNREAD;
      return yes({ ...listed.value, asOf: Date.now() });
    },
    'dead-letter-retry': (c, a) => onLetters(p, c, a, 'retry'),
    'dead-letter-drop': (c, a) => onLetters(p, c, a, 'drop'),
    release: async (c, a) => {
      const entry = parseEntryId(a.entry);
      if (entry === undefined) return no('bad-request', 'not the store id of an entry');
      const asked = { member: entry.member, entryId: a.entry };
      const o = await p.reader.release(asked, Math.max(1, c.deadlineMs - ANSWER_SLACK_MS));
      if (o.kind !== 'done') return no('unavailable', 'the store did not answer', 'unknown');
      p.log.info(
        { event: 'entry.released', component: 'reader', by: callerOf(c), ...asked, ...o.value },
        'released by an operator',
      );
      return yes({ entry: a.entry, ...resultOf(o.value) });
    },
    explain: async (c, a) => {
      if (!isChannel(a.channel)) return no('bad-request', 'not a concrete channel');
      const hasRow = () => lifecyclesOf(p, a.member).some((m) => p.rights.rowOf(m) !== undefined);
      const nobody = no('not-found', `no lifecycle of ${a.member}`);
      const unknown = await late.unlessKnown(c, a.member, hasRow, nobody);
      let key = lifecyclesOf(p, a.member).at(-1);
      if (key === undefined || !p.rights.isLive(key)) {
        // Entries and letters wait for a lifecycle whose row is missing or unreadable.
        const [stored, dead] = await Promise.all([p.entries.members(), p.letters.members()]);
        if (stored.kind !== 'done' || dead.kind !== 'done')
          return no('unavailable', 'a store did not answer');
        const own = [...stored.value.keys(), ...dead.value].filter(isLifeOf(a.member));
        key = own.find((k) => p.rights.rowOf(k) === undefined) ?? key;
      }
      const lifecycle = key === undefined ? undefined : parseLifecycle(key);
      if (lifecycle === undefined) return unknown ?? nobody;
      const o = await explainer.explain(lifecycle, a.channel, a.seq);
      return o.kind === 'done' ? yes(o.value) : no('unavailable', 'a store did not answer');
    },
  };
}

async function oneLetter(p: OperatorActParts, id: number, from: number) {
  const found = await p.letters.find(id);
  if (found.kind !== 'done') return UNREAD;
  if (found.value === undefined) return no('not-found', `no dead letter ${id}`);
  const { facts, body } = found.value;
  const slice = Buffer.from(body.subarray(from, from + BODY_SLICE_MAX)).toString('base64');
  return yes({ letters: [{ ...facts, body: slice }], asOf: Date.now() });
}

interface Meant {
  readonly ids: readonly number[];
  readonly after?: number;
}
type Done = { readonly results: readonly LetterDone[]; readonly next?: number };

/** One after the other, each with its own result; what the time does not suffice for is `next`. */
async function onLetters(
  p: OperatorActParts,
  c: HandlerContext,
  a: Meant,
  act: 'retry' | 'drop',
): Promise<HandlerResult<Done>> {
  const ids = [...new Set(a.ids)].sort((x, y) => x - y).filter((id) => id > (a.after ?? 0));
  const untilMs = performance.now() + Math.max(0, c.deadlineMs - 2 * ANSWER_SLACK_MS);
  const results: LetterDone[] = [];
  const met: StoresMet = new Map();
  let next: number | undefined;
  for (const id of ids) {
    if (results.length > 0 && performance.now() > untilMs) {
      next = results.at(-1)?.id;
      break;
    }
    const o = await p.letters[act](id, met);
    if (o.kind !== 'done' && results.length === 0)
      return no('unavailable', o.kind === 'unknown' ? o.cause : o.reason, 'unknown');
    if (o.kind !== 'done') {
      next = results.at(-1)?.id;
      break;
    }
    results.push(o.value);
  }
  const counts: Record<string, number> = {};
  for (const { result } of results) counts[result] = (counts[result] ?? 0) + 1;
  const event = { event: `dead-letters.${act}`, component: 'reader', by: callerOf(c), ...counts };
  if (results.length > 0) p.log.info(event, 'by an operator');
  return yes({ results, ...(next === undefined ? {} : { next }) });
}

const callerOf = (c: HandlerContext): string => principalId(c.caller);

/** One lifecycle, or every one of a principal that has a rights row, the living ones last. */
function lifecyclesOf(p: OperatorActParts, asked: string): LifecycleKey[] {
  if (parseLifecycle(asked) !== undefined) return [asked];
  const keys = [...p.rights.view.entries()].map(([key]) => key).filter(isLifeOf(asked));
  return keys.sort((a, b) => Number(p.rights.isLive(a)) - Number(p.rights.isLive(b)));
}

/** One lifecycle, or every one of a principal that has dead letters, whatever became of its rights row. */
async function ownersOf(p: OperatorActParts, asked: string): Promise<Outcome<LifecycleKey[]>> {
  if (parseLifecycle(asked) !== undefined) return done([asked]);
  const all = await p.letters.members();
  return all.kind === 'done' ? done([...all.value].filter(isLifeOf(asked))) : all;
}

const isLifeOf =
  (principal: string) =>
  (key: LifecycleKey): boolean =>
    key.slice(0, key.lastIndexOf('.')) === principal;

function resultOf(r: Released): { result: string; reason?: string; handOver?: number } {
  if (r.kind === 'handed-over') return { result: r.kind, handOver: r.handOver };
  if (r.kind !== 'kept-back') return { result: r.kind };
  return 'reason' in r.state
    ? { result: r.state.kind, reason: r.state.reason }
    : { result: r.state.kind };
}
