/** Reads the member list and endpoint health directly from etcd. */

import { countVoters, evaluateHealth, type HealthVerdict } from '@etcd-agent/etcd';
import { suggestedBootstrapCommand } from '../../base/advice/apply-commands.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { Failure } from '../../base/failure.js';
import { readAdminCredentials } from '../../store/ca/authority.js';
import type { ClusterRecord } from '../../store/state/records.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { findMemberEntry } from '../members/plan/member-states.js';
import { isQuorumMaskedByTlsErrors, refuseApparentQuorumLoss } from '../members/plan/tls-failure.js';
import { type ClusterView, memberConnectivity, probeCluster } from '../members/probe-members.js';
import { desiredNodes, readLostClusterRecord } from '../record/bootstrapped-record.js';
import { type Cluster, openCluster, readClusterRecord } from '../record/open-cluster.js';
import { parseStatusAlarms, withAlarmHealth } from './alarms.js';

export async function readMemberList(stateDir: string) {
  const { cluster, record } = await openBootstrapped(stateDir);
  const { members, endpoints } = await probeCluster(
    cluster.nodeAddresses,
    await readAdminCredentials(cluster.state),
  );
  if (members !== undefined) return members;
  refuseApparentQuorumLoss(
    memberConnectivity(endpoints.filter(({ name }) => !record.unwanted.includes(name))),
  );
  throw noMemberRespondsFailure(cluster);
}

export async function readHealth(stateDir: string) {
  const { cluster, record } = await openBootstrapped(stateDir);
  const unadopted = unadoptedNodes(cluster.nodeAddresses, record);
  const nodes = desiredNodes(cluster.nodeAddresses, record).filter(({ name }) => !unadopted.includes(name));
  const view = await probeCluster(nodes, await readAdminCredentials(cluster.state));
  const exit = endpointsVerdict(nodes, view, unadopted.length > 0);
  return { judged: view.endpoints.map(withAlarmHealth), untaken: unadopted, exit };
}

/** Applies the verdict of `status` to the facts that etcd alone provides. `view` has one endpoint for each node. */
export function endpointsVerdict(
  nodes: readonly Pick<NodeAddress, 'name' | 'peerURL'>[],
  { endpoints, members }: ClusterView,
  isAdopting: boolean,
): HealthVerdict {
  // A learner or a node outside the member list fails the health check, but does not count toward quorum.
  const voters = endpoints.filter(
    ({ health }, at) =>
      health.kind === 'healthy' ||
      members === undefined ||
      findMemberEntry(nodes[at]!, members)?.role === 'voter',
  );
  return evaluateHealth({
    bootstrapped: true,
    isPartlyAdopted: isAdopting,
    tlsHidesQuorum: isQuorumMaskedByTlsErrors(memberConnectivity(endpoints)),
    counts: countVoters(
      nodes.length,
      voters.map(({ health }) => ({ role: 'voter', health: health.kind })),
    ),
    isOnlySlow: endpoints.some(({ commits }) => commits),
    anyResponds: endpoints.some(({ status }) => status !== undefined),
    missing: nodes.length - voters.length,
    alarms: endpoints.flatMap(parseStatusAlarms),
    allAgents: true,
    hasUrgentCertificate: false,
  });
}

/** A member that an adoption has not taken yet may have no https port, or reject the coordinator's credentials. */
export function unadoptedNodes(
  nodes: readonly { readonly name: string }[],
  { adoption }: Pick<ClusterRecord, 'adoption'>,
): string[] {
  if (adoption?.stage !== 'taking') return [];
  return nodes.map(({ name }) => name).filter((name) => !adoption.taken.includes(name));
}

/**
 * Loads the topology and cluster record from the state directory. Throws Failure if the cluster has not been
 * bootstrapped.
 */
async function openBootstrapped(stateDir: string): Promise<{ cluster: Cluster; record: ClusterRecord }> {
  const cluster = await openCluster(stateDir);
  const record = await readClusterRecord(cluster.state);
  if (record !== undefined) return { cluster, record };
  throw new Failure({
    exit: 'failed',
    what: `cluster ${cluster.topology.name} is not bootstrapped yet`,
    next: suggestedBootstrapCommand((await readLostClusterRecord(cluster.state)) !== undefined),
  });
}

function noMemberRespondsFailure({ nodeAddresses }: Cluster): Failure {
  return new Failure({
    exit: 'unreachable',
    what: 'no member is responding',
    where: nodeAddresses.map(({ name, clientURL }) => `${name} ${clientURL}`),
    cause: 'etcd is down on every node, or a firewall is blocking the connections',
    next: `${coordinator()} status`,
  });
}
