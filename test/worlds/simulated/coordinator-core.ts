/** Re-exports the coordinator code and types that the simulator uses. */
import { rolling } from '@etcd-agent/coordinator';

export type { ClusterState, MemberState, NodeLink } from '@etcd-agent/coordinator';
export type RollingCore = Awaited<ReturnType<typeof rolling>>;

export { rolling };
