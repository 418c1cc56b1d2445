/** Reads whether the applications are isolated from each other, and which Patroni releases run. */
import { type ApplicationFacts, EtcdError } from '@etcd-agent/etcd';
import { openGrpcClient } from '@etcd-agent/platform';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { oldestRunningVersion } from '../../agents/plan/versions.js';
import { etcdNetwork } from '../../members/etcd-network.js';
import type { ClusterView } from '../../members/probe-members.js';
import type { Cluster } from '../../record/open-cluster.js';

/** Also limits the search for Patroni among many leases. */
const deadlineMs = 2_000;

/** Returns undefined if the cluster is not in service, which has its own problem. */
export async function gatherApplicationFacts(
  { state }: Cluster,
  record: ClusterRecord | undefined,
  view: ClusterView | undefined,
): Promise<ApplicationFacts | EtcdError | undefined> {
  const { endpoints = [] } = view ?? {};
  const serving = endpoints.filter(
    ({ health, writeError }) => health.kind === 'healthy' && writeError === undefined,
  );
  // Followers forward the questions about leases to the leader.
  const member = serving.find(({ status }) => status?.leader === status?.memberId) ?? serving[0];
  if (record?.completedAt === undefined || record.underWay !== undefined || member === undefined)
    return undefined;
  const oldest = oldestRunningVersion(
    endpoints.map(({ status }) => ({ version: status?.version })),
    record.etcdVersion,
  );
  const connection = { endpoint: member.endpoint, ...(await readAdminCredentials(state)), deadlineMs };
  return etcdNetwork
    .readApplications(connection, oldest, openGrpcClient, deadlineMs)
    .catch((error: unknown) => {
      if (!(error instanceof EtcdError)) throw error;
      return error;
    });
}
