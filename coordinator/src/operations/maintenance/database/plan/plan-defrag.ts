/** Selects the members to defragment. Refuses to proceed if it is unsafe to take a member out of service. */

import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator, rerunCommand } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import { type ClusterState, hasNoSpaceAlarm } from '../../../../cluster/members/plan/member-states.js';
import { disruptionBlockers, withoutNodes } from '../../../rolling/plan/next-member.js';
import { defragVersionBlockers } from './defrag-rules.js';

export interface DefragRequest {
  /** The members to defragment. An empty list selects all members. */
  readonly nodes: readonly string[];
  /** If true, proceed even if the etcd version has a known defragmentation bug. */
  readonly force: boolean;
  /** If true, members that are down are skipped, unless they are listed in `nodes`. */
  readonly yes: boolean;
}

export interface DefragPlan {
  readonly nodes: readonly string[];
  readonly skipped: readonly string[];
}

export function planDefrag(state: ClusterState, { nodes: named, force, yes }: DefragRequest): DefragPlan {
  const down = state.members.some(({ healthy }) => healthy)
    ? state.members.filter(({ healthy }) => !healthy).map(({ node }) => node)
    : [];
  // NOSPACE already blocks writes, so refusing would only prolong the outage.
  const skipped = yes || hasNoSpaceAlarm(state) ? down.filter((node) => !named.includes(node)) : [];
  const remaining = withoutNodes(state, skipped);
  const members = remaining.members.filter(({ node }) => named.length === 0 || named.includes(node));
  const defects = defragVersionBlockers(members, force);
  const where = [...disruptionBlockers(remaining), ...defects];
  if (where.length === 0) return { nodes: members.map(({ node }) => node), skipped };
  const wouldSkippingHelp =
    defects.length === 0 &&
    !down.some((node) => named.includes(node)) &&
    disruptionBlockers(withoutNodes(state, down)).length === 0;
  throw new Failure({
    exit: 'refused',
    what: 'cannot defragment now: it is not safe to take a member out of service',
    where,
    ...(wouldSkippingHelp
      ? {
          next: [
            `${coordinator()} status; once the cluster is healthy: ${rerunCommand()}`,
            `if the database is too large for a repair to proceed, defragment the healthy members: ${coordinator()} defrag --yes --allow-downtime   # may block writes for several seconds`,
          ].join('\n'),
        }
      : refusalAdvice.onlyWhenHealthy()),
  });
}
