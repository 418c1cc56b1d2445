/** Re-exports the coordinator code and types that the simulator uses. */
import { coordinatorCore } from '@etcd-agent/coordinator';

export type { ClusterRecord } from '@etcd-agent/coordinator';
export type CoordinatorCore = Awaited<ReturnType<typeof coordinatorCore>>;

export { coordinatorCore };
