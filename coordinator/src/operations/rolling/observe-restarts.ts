/** Collects the member and agent state that `checkRestartSafety` needs. */

import { quotaFullRatio } from '@etcd-agent/etcd';
import { observeUntil } from '@etcd-agent/platform';
import { system } from '../../base/system.js';
import { queryAgents } from '../../cluster/agents/query-agents.js';
import type { AgentConnections } from '../../cluster/link/connect.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import { observeMembers } from '../../cluster/members/observe-members.js';
import type { ClusterState } from '../../cluster/members/plan/member-states.js';
import type { MaintenanceContext } from '../../cluster/record/open-maintenance.js';
import { nodesWithRevokedConnections } from '../../cluster/revocation/open-connections.js';
import type { AgentRestartFacts, RestartFacts } from './plan/check-restarts.js';
import { isObservationConsistent } from './plan/check-restarts.js';

/** Allows several observations, although each takes 5 s while a member is listening but not serving yet. */
const settleMsMax = 12_000;

/**
 * Observes the members and agents, retrying briefly until their state is consistent. A recent start or election can
 * cause transient inconsistencies that should not fail the command.
 */
export async function observeForRestart(
  maintenance: MaintenanceContext,
  connections: AgentConnections,
  quotaBytes: number,
): Promise<RestartFacts> {
  const observe = () => observeOnce(maintenance, connections, quotaBytes);
  const first = await observe();
  if (isObservationConsistent(first)) return first;
  return observeUntil(observe, isObservationConsistent, {
    clock: system.clock,
    everyMs: 500,
    untilMs: system.clock.monotonicMs() + settleMsMax,
  });
}

async function observeOnce(
  maintenance: MaintenanceContext,
  connections: AgentConnections,
  quotaBytes: number,
): Promise<RestartFacts> {
  const observing = observeForQuota(maintenance, quotaBytes);
  const [state, { responded, unreachable }] = await Promise.all([
    observing,
    queryAgents(connections, (link) => agentFacts(link, observing)),
  ]);
  const revoked = await nodesWithRevokedConnections(maintenance.cluster.state);
  const agents = new Map(
    responded.map(({ nodeAddress: { name }, value: facts }) => [
      name,
      { ...facts, hasRevokedConnections: revoked.includes(name) },
    ]),
  );
  return { state, unreachable, agents };
}

/** Reads the members' state, fetching only the details needed to check their databases against the given quota. */
export function observeForQuota(
  { nodeAddresses, credentials }: MaintenanceContext,
  quotaBytes: number,
): Promise<ClusterState> {
  return observeMembers(nodeAddresses, credentials, quotaBytes * quotaFullRatio);
}

async function agentFacts(link: NodeLink, observing: Promise<ClusterState>): Promise<AgentRestartFacts> {
  const { service, dataDir, waiting, pendingRestart } = await link.call('node.observe', { etcd: 'leave' });
  const isHealthy = (await observing).members.some(
    ({ node, healthy }) => healthy && node === link.nodeAddress.name,
  );
  const own = isHealthy ? undefined : (await link.call('node.observe', {})).etcd;
  const found = pendingRestart === undefined ? (await link.call('install.look', {})).etcd : undefined;
  return {
    runs: service.kind === 'active' || service.kind === 'activating',
    isDown: own !== undefined && !(own.kind === 'answering' && own.healthy),
    hasData: dataDir.kind === 'ours' && dataDir.wal.kind === 'present',
    isRolledBack: waiting.some(({ rule }) => rule === 'rolledBack'),
    hasHiddenFiles: waiting.some(({ rule }) => rule === 'filesHidden'),
    pending: pendingRestart,
    installed: found?.kind === 'found' ? found.version : pendingRestart?.etcd,
  };
}
