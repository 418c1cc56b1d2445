/** Decides whether a node has left the topology, and what happens to its data when it receives a spec again. */
import { quorum } from '@etcd-agent/etcd';
import type { MemberSpec, MembershipReport } from '@etcd-agent/protocol';

/** One stolen agent key must not retire a node, even in a cluster of two. */
const witnessesMin = 2;

export function otherMembers({ agents, node, unwanted }: MemberSpec): MemberSpec['agents'] {
  return agents.filter(({ name }) => name !== node && !unwanted.includes(name));
}

/** A restore changes the cluster ID, but not the cluster. */
export function clusterIdsOf({ cluster }: MemberSpec): string[] {
  return [cluster, ...(cluster.previous ?? [])].map(({ clusterId }) => clusterId);
}

/** Returns the members that have a newer spec without this node, or undefined if they are too few to retire it. */
export function removalWitnesses(
  spec: MemberSpec,
  reports: ReadonlyMap<string, MembershipReport>,
): string[] | undefined {
  const members = otherMembers(spec).map(({ name }) => name);
  const witnesses = members.filter((name) => {
    const report = reports.get(name);
    if (report?.kind !== 'unlisted') return false;
    return report.generation > spec.generation && report.clusterIds.includes(spec.cluster.clusterId);
  });
  const isEnough = witnesses.length >= witnessesMin && witnesses.length >= quorum(members.length);
  return isEnough ? witnesses : undefined;
}

/**
 * - `resume`: the node may still be a member, so its data stays and the healing rules decide.
 * - `join`: the node was added again, so its data is that of a removed member.
 * - `otherCluster`: the data is foreign to the new cluster, and is left to the operator.
 */
export function planReturn(retired: MemberSpec, next: MemberSpec): 'resume' | 'join' | 'otherCluster' {
  if (!clusterIdsOf(next).includes(retired.cluster.clusterId)) return 'otherCluster';
  // A node keeps `replaces` for a while after it has joined.
  return next.replaces === undefined || next.replaces === retired.replaces ? 'resume' : 'join';
}
