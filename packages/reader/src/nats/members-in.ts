import { type Lifecycle, type LifecycleKey, lifecycleKey } from '@plane3/protocol';
import { ownText } from './own-memory.ts';

/** With more than so many all are forgotten. */
const MEMBERS_KEPT = 16_384;

/** The member that a subject or the name of a durable stands for. */
export type MemberIn = (text: string) => LifecycleKey | undefined;

/** `parse` with a memory: the same texts come with every copy, and all of them share one key. */
export function membersIn(parse: (text: string) => Lifecycle | undefined): MemberIn {
  const members = new Map<string, LifecycleKey>();
  return (text) => {
    const known = members.get(text);
    if (known !== undefined) return known;
    const lifecycle = parse(text);
    if (lifecycle === undefined) return undefined;
    if (members.size >= MEMBERS_KEPT) members.clear();
    const member = ownText(lifecycleKey(lifecycle));
    members.set(ownText(text), member);
    return member;
  };
}
