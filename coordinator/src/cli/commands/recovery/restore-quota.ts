/** Reports a restored cluster whose database does not fit its quota. Such a cluster passes the health check, which reads. */
import { effectiveQuota } from '@etcd-agent/etcd';
import { formatBytes } from '@etcd-agent/protocol';
import { nextStep } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import type { CommandView } from '../../../base/view.js';
import type { ClusterView } from '../../../cluster/members/probe-members.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';

/** Builds the view of a finished restore with `render`, and marks it as degraded if a member is out of space. */
export function withQuotaCheck(
  { topology }: Cluster,
  observed: ClusterView,
  render: (observation: ClusterView) => CommandView,
): CommandView {
  const quotaBytes = effectiveQuota(topology.etcd);
  const bytes = Math.max(...observed.endpoints.map(({ status }) => status?.dbSizeBytes ?? 0));
  if (bytes < quotaBytes) return render(observed);
  // One member's NOSPACE alarm stops the writes on all of them.
  const health = { kind: 'unhealthy', why: 'database space exceeded' } as const;
  const view = render({ ...observed, endpoints: observed.endpoints.map((each) => ({ ...each, health })) });
  return {
    ...view,
    notes: [
      ...(view.notes ?? []),
      `the restored database (${formatBytes(bytes)}) has reached the quota of ${formatBytes(quotaBytes)}, so the cluster rejects writes`,
      nextStep(refusalAdvice.snapshotOverQuota({ bytes }).next),
      `then: ${refusalAdvice.spaceFreed().next}`,
    ],
  };
}
