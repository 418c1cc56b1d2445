/** Reports a restored cluster whose database does not fit its quota. Such a cluster passes the health check, which reads. */
import { effectiveQuota } from '@etcd-agent/etcd';
import { sizeText } from '@etcd-agent/protocol';
import { nextStep } from '../../../base/advice/next-step.js';
import { refusals } from '../../../base/advice/refusals.js';
import type { View } from '../../../base/view.js';
import type { ClusterView } from '../../../cluster/members/probe-members.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';

/** Builds the view of a finished restore with `render`, and marks it as degraded if a member is out of space. */
export function withQuotaCheck(
  { topology }: Cluster,
  seen: ClusterView,
  render: (seen: ClusterView) => View,
): View {
  const quotaBytes = effectiveQuota(topology.etcd);
  const bytes = Math.max(...seen.endpoints.map(({ status }) => status?.dbSizeBytes ?? 0));
  if (bytes < quotaBytes) return render(seen);
  // One member's NOSPACE alarm stops the writes on all of them.
  const health = { kind: 'unhealthy', why: 'database space exceeded' } as const;
  const view = render({ ...seen, endpoints: seen.endpoints.map((each) => ({ ...each, health })) });
  return {
    ...view,
    notes: [
      ...(view.notes ?? []),
      `the restored database (${sizeText(bytes)}) has reached the quota of ${sizeText(quotaBytes)}, so the cluster rejects writes`,
      nextStep(refusals.snapshotOverQuota({ bytes }).next),
      `then: ${refusals.spaceFreed().next}`,
    ],
  };
}
