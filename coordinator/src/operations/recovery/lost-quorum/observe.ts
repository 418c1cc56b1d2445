/** Collects the inputs for planning a recovery: each agent's disk report, and whether any member still serves reads. */

import type { EtcdVersion } from '@etcd-agent/etcd';
import type { CommandContext } from '../../../base/context.js';
import { withPeerTlsErrors } from '../../../cluster/agents/peer-tls.js';
import { queryAgents } from '../../../cluster/agents/query-agents.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { SlowAgentFailure } from '../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { refuseApparentQuorumLoss } from '../../../cluster/members/plan/tls-failure.js';
import {
  type EndpointView,
  memberConnectivity,
  probeCluster,
  queryStatuses,
} from '../../../cluster/members/probe-members.js';
import { desiredNodes } from '../../../cluster/record/bootstrapped-record.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import type { ObservedNode, RecoveryInputs, ReportedDisk } from './plan/inputs.js';
import { mayHaveRegainedQuorum } from './plan/quorum-signs.js';

/**
 * Timeout for etcd requests. It can be short because a healthy member responds immediately unless an election is in
 * progress.
 */
const responseMsMax = 3_000;

export interface RecoveryContext extends CommandContext {
  readonly cluster: Cluster;
  readonly record: ClusterRecord;
  readonly etcd: EtcdVersion;
  /** Connections to all reachable agents. */
  readonly connections: AgentConnections;
  readonly options: {
    readonly giveUp: readonly string[];
    readonly from: string | undefined;
    readonly dryRun: boolean;
    readonly exact: boolean;
    readonly timeoutMs: number;
  };
}

const inspectionTitles = {
  first: 'Inspect the data on every node',
  afterPrompt: 'Check for changes since the plan',
  last: 'Confirm that the quorum is still lost',
};
type Inspection = keyof typeof inspectionTitles;

/** Throws Failure if the cluster is only slow, or TLS errors hide its quorum. */
export async function observeDisks(
  { cluster, progress, record, connections, options }: RecoveryContext,
  inspection: Inspection = 'first',
): Promise<RecoveryInputs> {
  const nodeAddresses = desiredNodes(cluster.nodeAddresses, record);
  const observation = await progress.phase(inspectionTitles[inspection], () =>
    observeForRecovery(cluster, record, nodeAddresses, connections, inspection),
  );
  refuseApparentQuorumLoss(observation.contacts ?? [], options.giveUp);
  return { ...observation, givenUp: options.giveUp, from: options.from };
}

export async function observeForRecovery(
  cluster: Cluster,
  record: ClusterRecord,
  nodeAddresses: readonly NodeAddress[],
  connections: AgentConnections,
  inspection: Inspection = 'first',
): Promise<Omit<RecoveryInputs, 'givenUp' | 'from'>> {
  const [{ responded, unreachable }, endpoints] = await Promise.all([
    queryAgents(connections, observeDisk),
    probeMembers(cluster, nodeAddresses, connections, inspection),
  ]);
  const nodes = nodeAddresses.map(({ name }): ObservedNode => {
    const response = responded.find(({ nodeAddress }) => nodeAddress.name === name)?.value;
    if (response !== undefined) return { name, kind: 'reported', ...response };
    const failure = unreachable.find(({ nodeAddress }) => nodeAddress.name === name)?.failure;
    const etcdAnswers = endpoints.some(
      (each) => each.name === name && (each.status ?? each.tlsError) !== undefined,
    );
    return {
      name,
      kind: 'silent',
      why: failure?.parts.what ?? 'the agent was not contacted',
      etcdAnswers,
      isSlow: failure instanceof SlowAgentFailure,
    };
  });
  return {
    cluster: { name: cluster.topology.name, clusterId: record.clusterId },
    nodes,
    contacts: memberConnectivity(endpoints),
    reads: endpoints.filter(({ health }) => health.kind === 'healthy').map(({ name }) => name),
  };
}

/** The last inspection follows one whose reads have failed, so it repeats them only if they could succeed now. */
async function probeMembers(
  { state }: Cluster,
  nodeAddresses: readonly NodeAddress[],
  connections: AgentConnections,
  inspection: Inspection,
): Promise<readonly EndpointView[]> {
  const credentials = await readAdminCredentials(state);
  if (inspection === 'last') {
    const statuses = await queryStatuses(nodeAddresses, credentials, responseMsMax);
    const responses = statuses.map(({ response }) => response);
    if (!mayHaveRegainedQuorum(responses, nodeAddresses.length)) return [];
  }
  const view = await probeCluster(nodeAddresses, credentials, responseMsMax);
  return (await withPeerTlsErrors(view, connections)).endpoints;
}

async function observeDisk(link: NodeLink): Promise<ReportedDisk> {
  const damage = await link.call('disk.damage', {});
  return { report: await link.call('disk.report', {}), damage };
}
