/** Describes which nodes can take a snapshot, and how old their newest ones are. */

import type { HealAssessment } from '../../../heal/assessment.js';
import type { SnapshotCandidate, SnapshotPlanInput } from './plan-snapshot.js';

/** @param ageMs the age of this node's newest snapshot */
export function snapshotCandidates(
  { spec, observation, observed }: HealAssessment,
  ageMs: number | null,
): Pick<SnapshotPlanInput, 'localNode' | 'peers'> {
  const { own, cluster, journal, localNode } = observed;
  const leader = own.kind === 'answers' ? own.leader : 'none';
  const memberOf = (node: string) =>
    cluster.kind === 'known' ? cluster.members.find((each) => each.node === node)?.id : undefined;
  const peers = observation.peers.flatMap((peer): SnapshotCandidate[] =>
    peer.kind === 'silent'
      ? []
      : [
          {
            node: peer.node,
            ageMs:
              peer.view.bootstrapId === spec.cluster.bootstrapId ? (peer.view.snapshotAgeMs ?? null) : null,
            leads: memberOf(peer.node) === leader,
            eligible: peer.view.etcd === 'healthy' && peer.view.intent === 'none' && !peer.view.paused,
          },
        ],
  );
  return {
    localNode: {
      node: localNode.node,
      ageMs,
      leads: leader === localNode.memberId,
      eligible:
        own.kind === 'answers' &&
        own.healthy &&
        !own.isLearner &&
        journal === undefined &&
        spec.hold === undefined,
    },
    peers,
  };
}
