/** Queries all members in parallel for database size, quota, leadership and active alarms. */
import { alarmSkipsPermissions, type EtcdAdmin, EtcdError } from '@etcd-agent/etcd';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { etcdNetwork } from './etcd-network.js';
import type { ClusterState, MemberState } from './plan/member-states.js';
import { findMemberEntry, hasNoSpaceAlarm } from './plan/member-states.js';
import { type AdminCredentials, probeCluster } from './probe-members.js';
import { readRunningQuota } from './running-quota.js';

const callMsMax = 5_000;

/**
 * Returns the state of each member, along with etcd's member list and active alarms.
 * @param detailBytesMin omit the space in use and the effective quota, which is expensive to query, for databases below this size
 */
export async function observeMembers(
  nodeAddresses: readonly NodeAddress[],
  credentials: AdminCredentials,
  detailBytesMin = 0,
): Promise<ClusterState> {
  const view = await probeCluster(nodeAddresses, credentials);
  const members = await Promise.all(
    view.endpoints.map(
      async ({ name, endpoint, health, status, tlsError, commits }): Promise<MemberState> => {
        const nodeAddress = nodeAddresses.find((each) => each.name === name)!;
        const entry = view.members === undefined ? undefined : findMemberEntry(nodeAddress, view.members);
        const common = {
          node: name,
          endpoint,
          responds: status !== undefined,
          healthy: health.kind === 'healthy',
          why: health.kind === 'unhealthy' ? health.why : '',
          tlsError,
          commits,
          memberId: status?.memberId ?? entry?.id,
        };
        if (status === undefined) return common;
        const isDetailed = status.dbSizeBytes >= detailBytesMin;
        const quotaBytes = isDetailed ? await readRunningQuota(endpoint, credentials) : undefined;
        return {
          ...common,
          version: status.version,
          isLeader: status.leader === status.memberId,
          fileBytes: status.dbSizeBytes,
          usedBytes: isDetailed ? status.dbSizeInUseBytes : undefined,
          quotaBytes,
          ...(isDetailed && quotaBytes === undefined && { isQuotaUnknown: true }),
          appliedIndex: status.raftAppliedIndex,
        };
      },
    ),
  );
  const healthy = members.find((member) => member.healthy);
  const listed = view.members ?? [];
  if (healthy === undefined) return { members, listed, alarms: [] };
  // Listing alarms goes through Raft, so skip the call if possible. etcd 3.4 and later report active alarms as errors
  // in the member status, so a status without errors means there are no alarms.
  const { status } = view.endpoints.find(({ name }) => name === healthy.node)!;
  if (status?.errors.length === 0 && status.raftAppliedIndex !== '0') return { members, listed, alarms: [] };
  try {
    return await withMaintenanceClient(healthy.endpoint, credentials, async (client) => {
      const state: ClusterState = { members, listed, alarms: await client.alarms() };
      const isAffected =
        hasNoSpaceAlarm(state) && members.some(({ version = '' }) => alarmSkipsPermissions(version));
      return isAffected ? { ...state, skipsPermissions: await client.isAuthEnabled() } : state;
    });
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    // Report the member as unhealthy because it failed to list alarms, even though it passed its health check.
    const failed = { ...healthy, healthy: false, why: error.reason };
    return { members: members.map((member) => (member === healthy ? failed : member)), listed, alarms: [] };
  }
}

/** Connects to one member, runs `act` and closes the connection. */
export async function withMaintenanceClient<T>(
  endpoint: string,
  credentials: AdminCredentials,
  act: (client: EtcdAdmin) => Promise<T>,
): Promise<T> {
  const client = await etcdNetwork.connectEtcd({ endpoint, ...credentials, deadlineMs: callMsMax });
  try {
    return await act(client);
  } finally {
    client.close();
  }
}
