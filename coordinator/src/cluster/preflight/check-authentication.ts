import type { ClusterRecord } from '../../store/state/records.js';
import { runningVersions } from '../agents/plan/versions.js';
import { tryReadAuthState } from '../auth/auth-state.js';
import { authRisks } from '../auth/plan/authentication.js';
import type { Cluster } from '../record/open-cluster.js';
import { type PreflightFinding, preflightFinding } from './findings.js';

export async function checkAuthentication(
  cluster: Cluster,
  record: ClusterRecord | undefined,
  members: readonly { readonly version: string }[],
): Promise<PreflightFinding[]> {
  const versions = runningVersions(members);
  const risks = authRisks(versions, cluster.topology);
  if (risks.length === 0 || record?.completedAt === undefined) return [];
  const access = await tryReadAuthState(cluster, record);
  if (access === undefined)
    return [
      preflightFinding({ name: 'coordinator' }, 'access', 'warn', 'cannot read the authentication settings'),
    ];
  if (!access.enabled) return [];
  return risks.map((risk) =>
    preflightFinding({ name: 'coordinator' }, 'access', risk.isFatal ? 'fail' : 'warn', risk.why, risk),
  );
}
