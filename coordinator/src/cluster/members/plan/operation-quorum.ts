/** Decides how many nodes an interrupted restore or recovery can finish without. */
import { quorum } from '@etcd-agent/etcd';
import type { ClusterRecord } from '../../../store/state/records.js';

type QuorumInputs = Pick<ClusterRecord, 'underWay' | 'readdressing'> & {
  readonly members: readonly { readonly name: string }[];
  readonly unwanted: readonly string[];
};

/**
 * Returns how many participating nodes may be unreachable or unhealthy. The others must be a majority of all nodes, so
 * that the restored cluster has quorum and the previous one cannot. An undo, and an address change that has yet to
 * choose its snapshot, depend on the data of particular nodes and therefore need all participants.
 */
export function tolerableNodeFailures({ underWay, readdressing, members, unwanted }: QuorumInputs): number {
  if (underWay?.kind !== 'restore' || readdressing !== undefined) return 0;
  const desired = members.filter(({ name }) => !unwanted.includes(name));
  return Math.max(0, underWay.nodes.length - quorum(desired.length));
}
