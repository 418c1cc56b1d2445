/** If etcd authentication is enabled, reports any known weaknesses that apply to this cluster. */
import type { EtcdView } from '@etcd-agent/protocol';
import type { ClusterRecord } from '../../store/state/records.js';
import type { Cluster } from '../core/open-cluster.js';
import { authRisks } from '../core/plan/authentication.js';
import { runningVersions } from '../core/plan/versions.js';
import { tryReadAccess } from '../core/with-access.js';
import { type Finding, finding } from './findings.js';

export async function checkAuthentication(
  cluster: Cluster,
  record: ClusterRecord | undefined,
  members: readonly EtcdView[],
): Promise<Finding[]> {
  const versions = runningVersions(members.filter((etcd) => etcd.kind === 'answering'));
  const risks = authRisks(versions, cluster.topology);
  if (risks.length === 0 || (await tryReadAccess(cluster, record))?.enabled !== true) return [];
  return risks.map((risk) =>
    finding({ name: 'coordinator' }, 'access', risk.isFatal ? 'fail' : 'warn', risk.why, risk),
  );
}
