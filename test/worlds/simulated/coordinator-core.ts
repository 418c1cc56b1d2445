/** Re-exports the coordinator code and types that the simulator uses. */
import { loadCoordinatorCore } from '@etcd-agent/coordinator';

export type { ClusterRecord } from '@etcd-agent/coordinator';
export type CoordinatorCore = Awaited<ReturnType<typeof loadCoordinatorCore>>;

export { loadCoordinatorCore };
