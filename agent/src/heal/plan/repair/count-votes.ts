/** Decides what the members' hashes prove. See independence.ts for the members that have a vote. */
import type { MemberId } from '@etcd-agent/etcd';
import type { HashFacts } from '../observed-state.js';

/** Groups the members that have the same data, largest group first. The order of `hashes` does not matter. */
export function groupByHash(
  hashes: readonly { readonly id: MemberId; readonly hash: string }[],
): MemberId[][] {
  const groups = new Map<string, MemberId[]>();
  for (const { id, hash } of hashes.toSorted((a, b) => (a.id < b.id ? -1 : 1)))
    groups.getOrInsert(hash, []).push(id);
  return [...groups.values()].sort((a, b) => b.length - a.length);
}

/**
 * A member is outvoted only if it alone differs, and the independent members against it outnumber it together with all
 * voters that were not compared. Any other difference is a dispute for an operator.
 */
export function countVotes(
  groups: readonly (readonly MemberId[])[],
  voters: number,
  independent: ReadonlySet<MemberId>,
): HashFacts {
  const [largest = [], ...rest] = groups;
  const others = rest.flat();
  if (others.length === 0)
    return largest.length === voters
      ? { kind: 'equal', voters }
      : {
          kind: 'unclear',
          why: 'cannot compare data between members because some voters are not responding',
        };
  const votes = largest.filter((id) => independent.has(id)).length;
  if (others.length === 1 && votes > voters - largest.length)
    return { kind: 'differ', others, agreeing: largest.length };
  return { kind: 'disputed', groups, copies: groups.flat().filter((id) => !independent.has(id)) };
}
