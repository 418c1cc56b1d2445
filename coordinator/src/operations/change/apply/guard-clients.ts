/** Checks that the applications survive a change of etcd's settings or trust. Their endpoints have their own guard. */
import type { Warning } from '../../../base/advice/warning.js';
import { tryReadAuthState } from '../../../cluster/auth/auth-state.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { observePatroni } from '../../../cluster/patroni/observe-patroni.js';
import { findConflictsOfChange, type PatroniConflict } from '../../../cluster/patroni/plan/conflicts.js';
import { etcdSetupOf } from '../../../cluster/patroni/plan/facts.js';
import { type Cluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { readAdoptedPki } from '../../../store/ca/adopted.js';
import { readClientCertificates } from '../../../store/ca/ledger/issued-certificates.js';
import { nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import type { Topology } from '../../../store/topology/read.js';
import { listConnectedClients } from '../../rolling/connected-clients.js';
import type { LiveApplyPlan, LiveClusterFacts } from './plan/apply-facts.js';
import { type ClientTrustFacts, guardClientTrust, rejectionsOf } from './plan/plan-hardening.js';
import { stopsAdvertisingHttp } from './plan/plan-plaintext.js';

interface Subject {
  readonly cluster: Cluster;
  readonly target: Topology;
  readonly connections: AgentConnections;
}

/** Throws Failure if a known application would be rejected. */
export async function checkClientTrust(
  { cluster, target, connections }: Subject,
  { hardening }: LiveApplyPlan,
  disconnectClients: boolean,
): Promise<Warning[]> {
  const { state, nodeAddresses } = cluster;
  const before = cluster.topology.etcd.clientCertificates;
  const after = target.etcd.clientCertificates;
  const rejections = await readRejections(cluster, hardening);
  if (before === after && rejections.length === 0) return [];
  const clients = await listConnectedClients(connections.links, nodeAddresses);
  const issued = await readClientCertificates(state, new Date());
  const hasApiServer = issued.some(({ program }) => program === 'kube-apiserver');
  const access = hasApiServer ? await tryReadAuthState(cluster, await readClusterRecord(state)) : undefined;
  const facts: ClientTrustFacts = {
    before,
    after,
    rejections,
    isAuthEnabled: access?.enabled === true,
    clientHosts: [...new Set(clients.map(({ address }) => address))],
    issued: issued.filter(({ revokedAt }) => revokedAt === undefined),
  };
  return guardClientTrust(facts, disconnectClients);
}

export async function findConflictsOfApply(
  { cluster, target }: Subject,
  { restarts, removeFirst, removeLast, leaving, voters, hardening }: LiveApplyPlan,
  { state }: LiveClusterFacts,
): Promise<PatroniConflict[]> {
  const { search, etcd } = await observePatroni(cluster, state.members);
  const before = cluster.topology.etcd.clientCertificates;
  const after = target.etcd.clientCertificates;
  // With authentication, the JSON gateway rejects a certificate that has a common name, unless names are ignored.
  const rejectsNames = etcd.authentication === 'enabled' && after === undefined;
  const stopped = [...restarts, ...removeFirst, ...removeLast, ...leaving];
  return findConflictsOfChange(search, {
    before: etcd,
    after: etcdSetupOf(target, etcd),
    stopsMembers: state.members.some(({ node, healthy }) => healthy && stopped.includes(node)),
    sendsSigterm: voters.before === 1 && restarts.length > 0,
    mayAddUser: before === undefined && after !== undefined,
    changesClientTrust:
      (before !== after && (before === 'ignore' || rejectsNames)) ||
      stopsAdvertisingHttp(cluster.nodeAddresses, nodeAddressesOf(target)) ||
      (await readRejections(cluster, hardening)).length > 0,
  });
}

async function readRejections({ state }: Cluster, hardening: LiveApplyPlan['hardening']): Promise<string[]> {
  if (hardening === undefined) return [];
  const adopted = await readAdoptedPki(state);
  return rejectionsOf(hardening, adopted?.nodes.some(({ needsCaKey }) => needsCaKey) === true);
}
