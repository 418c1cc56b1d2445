/** Finds changes that were made to etcd's member list by hand. */

import { commandAction, problemOf, waitAction, wrongPeerUrlProblem } from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { findMemberEntry } from '../../members/plan/member-states.js';
import type { ClusterSummary } from '../cluster-summary.js';
import type { MemberRow } from '../members.js';
import type { Outage } from './outage.js';
import type { ClusterProblem } from './problem-ids.js';

export function findUnknownMembers(summary: ClusterSummary, outage: Outage): ClusterProblem[] {
  const members = unknownMembers(summary);
  if (members.length === 0) return [];
  const removals = members.map(({ id }) => `etcdctl member remove ${id}`).join(' && ');
  const hasVoter = members.some(({ role }) => role === 'voter');
  const blocksRepair = summary.nodes.some(({ waits }) =>
    waits.some(({ cause }) => cause === 'nothingInFlight'),
  );
  return [
    problemOf('unknownMember', {
      severity: hasVoter || blocksRepair ? outage.severity : 'note',
      cause: 'the member list has a member that belongs to no node, probably from etcdctl member add',
      detail: members
        .map(({ id, health, peerURLs }) => `member ${id} (${health}) has the peer URL ${peerURLs.join()}`)
        .join('\n'),
      consequence: summary.hasQuorum
        ? `It ${hasVoter ? 'counts toward the quorum, and ' : ''}blocks repairs`
        : outage.consequence,
      actions: [
        summary.hasQuorum
          ? commandAction(`eval "$(${coordinator()} env)"; ${removals}`)
          : (outage.recovery ?? waitAction('it can be removed once the other members have a quorum')),
      ],
    }),
  ];
}

/** The members that belong to no node, or to one that an operator has removed. */
function unknownMembers({ members, nodes, facts }: ClusterSummary): MemberRow[] {
  const listed = facts.observed?.members;
  if (listed === undefined || facts.unfinished !== undefined) return [];
  const known = nodes.map((node): string | undefined => findMemberEntry(node, listed)?.id);
  return members.filter(({ id, health }) => health !== 'healthy' && !known.includes(id));
}

/** Such a member can still serve, over the connections that it opens itself. */
export function findWrongPeerUrls({
  nodes,
  members,
  record,
  facts,
  hasQuorum,
}: ClusterSummary): ClusterProblem[] {
  const changes = [facts.runningCommand, facts.unfinished, record?.adoption, record?.moving, record?.rollout];
  if (!hasQuorum || changes.some((change) => change !== undefined)) return [];
  const wrong = nodes.flatMap(({ name, peerURL }) => {
    const member = members.find((row) => row.name === name);
    const known = [peerURL, ...(record?.members.find((each) => each.name === name)?.peerURLs ?? [])];
    return member === undefined || member.peerURLs.some((url) => known.includes(url))
      ? []
      : { ...member, desiredURL: peerURL };
  });
  return wrong.length === 0 ? [] : [wrongPeerUrlProblem(wrong, coordinator())];
}
