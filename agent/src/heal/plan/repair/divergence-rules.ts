/** Reports differences between members that the agents must not resolve, because the majority may be wrong. */
import type { MemberId } from '@etcd-agent/etcd';
import { hasCorruptAlarm } from '../conditions.js';
import { guardMemberReAdd, guardQuorumWithout } from '../guards/guards.js';
import type { ObservedState } from '../observed-state.js';
import { type HealOutcome, noAction, reportOutcome } from '../step.js';

/** Returns how the members differ if only some of them may have checked permissions (see `alarmSkipsPermissions`). */
export function unresolvedDivergence({ divergence, hashes }: ObservedState): string | undefined {
  if (divergence === undefined) return undefined;
  if (divergence.revisions !== undefined) return divergence.revisions;
  return divergence.isUnverified && hashes.kind === 'differ'
    ? `the data on ${hashes.others.join(', ')} differs from the data on ${hashes.agreeing} other members`
    : undefined;
}

export function membersDivergedRule(observed: ObservedState): HealOutcome {
  const difference = unresolvedDivergence(observed);
  if (difference === undefined) return noAction;
  return reportOutcome(
    'membersDiverged',
    `${difference}; no member is replaced, because the majority may have accepted a forbidden request during a NOSPACE alarm`,
  );
}

/** The evidence lets the coordinator print a command for each choice. */
export function dataDisputedRule(observed: ObservedState): HealOutcome {
  const { hashes, cluster, peers, localNode } = observed;
  if (hashes.kind !== 'disputed' || cluster.kind === 'unknown') return noAction;
  const nodesOf = (ids: readonly MemberId[]): string[] =>
    ids.map((id) => cluster.members.find((member) => member.id === id)?.node || id).sort();
  const sides = hashes.groups.map(nodesOf);
  const copies = nodesOf(hashes.copies);
  const why =
    copies.length === 0
      ? 'too few members agree'
      : `the data on ${copies.join(', ')} may be a copy of another member's`;
  const unreachable = peers.filter(
    ({ kind, node }) => kind === 'silent' && !localNode.removed.includes(node),
  );
  return reportOutcome(
    'dataDisputed',
    `the data differs between ${sides.map((side) => side.join('+')).join(' and ')}; ${why}, so an operator must choose which data to keep`,
    {
      ...Object.fromEntries(sides.map((side, at) => [`side${at + 1}`, side.join(' ')])),
      canReplace: hashes.groups
        .flat()
        .every((id) => guardQuorumWithout(cluster, id).ok && guardMemberReAdd(observed, cluster, id).ok),
      notCompared: nodesOf(cluster.healthy.filter((id) => !hashes.groups.flat().includes(id))).join(' '),
      unreachable: unreachable.map(({ node }) => node).join(' '),
      corruptAlarm: hasCorruptAlarm(cluster),
    },
  );
}
