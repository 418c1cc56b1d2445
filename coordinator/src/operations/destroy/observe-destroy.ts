/** Collects the facts for `coordinator destroy`, and checks that every reachable agent can do its part. */

import type { PatroniSearch } from '@etcd-agent/etcd';
import { certificateSha256 } from '@etcd-agent/pki';
import { acceptsConnections, DialError } from '@etcd-agent/platform';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { Failure } from '../../base/failure.js';
import { runOnAllAgents } from '../../cluster/link/connect.js';
import { isNotEnrolled, toNodeFailure } from '../../cluster/link/dial-error.js';
import { dialNode, type NodeLink } from '../../cluster/link/dial-node.js';
import { readJoinToken } from '../../cluster/link/join-tokens.js';
import { readNodeRecord } from '../../cluster/link/node-records.js';
import { searchPatroni } from '../../cluster/patroni/observe-patroni.js';
import {
  type Cluster,
  clusterLinkCredentials,
  openCluster,
  readClusterRecord,
} from '../../cluster/record/open-cluster.js';
import { type Destruction, readDestruction } from '../../store/state/destruction.js';
import { findRecoveryFile } from '../../store/state/recovery-file-path.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { type ConnectedClient, listConnectedClients } from '../rolling/connected-clients.js';
import type { ResourceScope } from '../runner/change.js';
import type { DestroyNodeFacts } from './plan/plan-destroy.js';

const connectMsMax = 2_000;

export interface DestroyObservation {
  readonly cluster: Cluster;
  /** The record of an interrupted run, or of one that missed a host. */
  readonly earlier: Destruction | undefined;
  readonly mark: string;
  readonly nodes: readonly DestroyNodeFacts[];
  readonly links: readonly NodeLink[];
  /** The data directories that lack their member. */
  readonly missingData: readonly { readonly node: string; readonly dataDir: string }[];
  readonly clients: readonly ConnectedClient[];
  readonly patroni: PatroniSearch;
  /** Set if this cluster's recovery file is still at the path to which it was written. */
  readonly recoveryFile: string | undefined;
}

/** `newMark` applies unless an earlier run has chosen one. */
export async function observeDestroy(
  stateDir: string,
  scope: ResourceScope,
  newMark: string,
): Promise<DestroyObservation> {
  const cluster = await openCluster(stateDir);
  const { state, nodeAddresses } = cluster;
  if ((await readClusterRecord(state))?.adoption !== undefined)
    throw new Failure({
      exit: 'refused',
      what: 'cannot destroy a cluster whose adoption is unfinished',
      next: `${coordinator()} adopt undo   # returns etcd to its previous setup, and keeps it running`,
    });
  const earlier = await readDestruction(state);
  const mark = earlier?.mark ?? newMark;
  const connections = await scope.agents(cluster, nodeAddresses, true);
  const unrecorded = await Promise.all(
    connections.failures.map(async ({ nodeAddress, failure }) => ({
      nodeAddress,
      result: (await dialUnrecordedAgent(cluster, nodeAddress, scope)) ?? failure,
    })),
  );
  const results = [
    ...connections.links.map((result) => ({ nodeAddress: result.nodeAddress, result })),
    ...unrecorded,
  ];
  const links = results.flatMap(({ result }) => (result instanceof Failure ? [] : [result]));
  const checks = await runOnAllAgents(links, (link) => link.call('node.destroy', { mark, dryRun: true }));
  const missingData = checks.flatMap(({ missingData: dataDir }, at) =>
    dataDir === null ? [] : [{ node: links[at]!.nodeAddress.name, dataDir }],
  );
  const members = links.filter(({ hello }) => hello.generation > 0);
  // This comes first, because the search for Patroni would itself count as a client.
  const clients = await listConnectedClients(members, nodeAddresses);
  const [nodes, patroni, recoveryFile] = await Promise.all([
    Promise.all(
      nodeAddresses.map((address) =>
        nodeFacts(cluster, address, results.find(({ nodeAddress }) => nodeAddress === address)!.result),
      ),
    ),
    members.length === 0
      ? { clusters: [], problem: null }
      : searchPatroni({ state, nodeAddresses: members.map(({ nodeAddress }) => nodeAddress) }),
    findRecoveryFile(cluster.state),
  ]);
  return { cluster, earlier, mark, nodes, links, missingData, clients, patroni, recoveryFile };
}

/** After an interrupted enrolment, an agent can have an identity that only its join token records. */
async function dialUnrecordedAgent(
  cluster: Cluster,
  nodeAddress: NodeAddress,
  scope: ResourceScope,
): Promise<NodeLink | Failure | undefined> {
  const certificate = (await readJoinToken(cluster.state, nodeAddress.name))?.bound?.certificate;
  if (certificate === undefined) return undefined;
  try {
    const credentials = await clusterLinkCredentials(cluster);
    const link = await dialNode(nodeAddress, cluster.topology.name, credentials, certificate);
    scope.defer(() => link.close());
    return link;
  } catch (error) {
    return toNodeFailure(nodeAddress, error);
  }
}

async function nodeFacts(
  { state }: Cluster,
  { name: node, address, clientPort }: NodeAddress,
  result: NodeLink | Failure,
): Promise<DestroyNodeFacts> {
  const certificate =
    (await readJoinToken(state, node))?.bound?.certificate ??
    (await readNodeRecord(state, node))?.certificate;
  const known = { node, address, certificateSha256: certificate && certificateSha256(certificate) };
  if (!(result instanceof Failure)) return { ...known, agent: { kind: 'connected' } };
  if (!(result.cause instanceof DialError && isNotEnrolled(result.cause)))
    return { ...known, agent: { kind: 'failed', why: result.parts.what } };
  const isEtcdListening = await acceptsConnections(address, clientPort, connectMsMax);
  return { ...known, agent: { kind: 'notEnrolled', isEtcdListening } };
}
