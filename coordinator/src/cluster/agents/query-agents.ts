/** Sends a request to several agents in parallel. */

import { nextStep, type OutputNote } from '../../base/advice/next-step.js';
import type { ExitCodeName, Failure } from '../../base/failure.js';
import type { ClusterRecord } from '../../store/state/records.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { type AgentConnections, connectToNodes } from '../link/connect.js';
import { AgentTooOldFailure, asHostOfOtherCluster, toNodeFailure } from '../link/dial-error.js';
import type { NodeLink } from '../link/dial-node.js';
import type { ReconnectPolicy } from '../link/reconnect.js';
import { type Cluster, clusterLinkCredentials, readClusterRecord } from '../record/open-cluster.js';

interface AgentResponse<T> {
  readonly nodeAddress: NodeAddress;
  readonly value: T;
}
export interface FailedAgent {
  readonly nodeAddress: NodeAddress;
  readonly failure: Failure;
}
export interface AgentResponses<T> {
  /** The successful responses, in the order in which the agents were listed. */
  readonly responded: readonly AgentResponse<T>[];
  /** Nodes that were unreachable or whose request failed. */
  readonly unreachable: readonly FailedAgent[];
}

/**
 * Connects to the agents, runs `act` and closes the connections. Never enrols a node or consumes a join token. If
 * `mayBeExpired` is set, expired agent certificates are accepted. Refuses an agent that is too old.
 */
export function withAgents<T>(
  cluster: Cluster,
  nodeAddresses: readonly NodeAddress[],
  act: (connections: AgentConnections) => Promise<T>,
  mayBeExpired = false,
): Promise<T> {
  const checked = async (connections: AgentConnections) => {
    await refuseOldAgents(cluster, connections);
    return act(connections);
  };
  return withAvailableAgents(cluster, nodeAddresses, checked, mayBeExpired);
}

/** Like `withAgents`, but an agent that is too old is only listed among the failures. */
export async function withAvailableAgents<T>(
  cluster: Cluster,
  nodeAddresses: readonly NodeAddress[],
  act: (connections: AgentConnections) => Promise<T>,
  mayBeExpired = false,
): Promise<T> {
  const connected = await connectToAgents(cluster, nodeAddresses, mayBeExpired);
  try {
    return await act(connected);
  } finally {
    for (const link of connected.links) link.close();
  }
}

/**
 * Throws one failure for all the agents that are too old, because a command would otherwise take their hosts for lost.
 * It exempts removed nodes, which upgrades skip, and the `dispensable` ones.
 */
export async function refuseOldAgents(
  { state }: Cluster,
  { failures }: AgentConnections,
  dispensable: readonly string[] = [],
): Promise<void> {
  const old = failures.flatMap(({ nodeAddress: { name }, failure }) =>
    failure instanceof AgentTooOldFailure && !dispensable.includes(name)
      ? [{ name, version: failure.version }]
      : [],
  );
  if (old.length === 0) return;
  const removed = (await readClusterRecord(state))?.unwanted ?? [];
  const needed = old.filter(({ name }) => !removed.includes(name));
  if (needed.length === 0) return;
  const versions = [...new Set(needed.map(({ version }) => version))].join(' or ');
  throw new AgentTooOldFailure(
    needed.map(({ name }) => name),
    versions,
  );
}

/** Like `withAvailableAgents`, but returns the open connections. The caller must close them. */
export async function connectToAgents(
  cluster: Cluster,
  nodeAddresses: readonly NodeAddress[],
  mayBeExpired = false,
  reconnect: ReconnectPolicy = 'persistent',
): Promise<AgentConnections> {
  const { state, topology } = cluster;
  const credentials = await clusterLinkCredentials(cluster);
  const { links, failures } = await (cluster.session?.connectToNodes ?? connectToNodes)(nodeAddresses, {
    state,
    cluster: topology.name,
    credentials,
    mayEnrol: false,
    mayBeExpired,
    reconnect,
  });
  if (links.length === 0) return { links, failures };
  return {
    links,
    failures: failures.map(({ nodeAddress, failure }) => ({
      nodeAddress,
      failure: asHostOfOtherCluster(nodeAddress.name, failure),
    })),
  };
}

/** Ignores connection failures for removed members, whose hosts may have been decommissioned. */
export function ignoreRemovedNodeFailures(
  { links, failures }: AgentConnections,
  record: Pick<ClusterRecord, 'unwanted'>,
): AgentConnections {
  return {
    links,
    failures: failures.filter(({ nodeAddress }) => !record.unwanted.includes(nodeAddress.name)),
  };
}

/** Runs `query` for each connected agent in parallel. Errors are returned in `unreachable` rather than thrown. */
export async function queryAgents<T>(
  { links, failures }: AgentConnections,
  query: (link: NodeLink) => Promise<T>,
): Promise<AgentResponses<T>> {
  const outcomes = await Promise.all(
    links.map(async (link) => {
      try {
        return { nodeAddress: link.nodeAddress, value: await query(link) };
      } catch (error) {
        return { nodeAddress: link.nodeAddress, failure: toNodeFailure(link.nodeAddress, error) };
      }
    }),
  );
  return {
    responded: outcomes.flatMap((each) => ('value' in each ? [each as AgentResponse<T>] : [])),
    unreachable: [
      ...failures,
      ...outcomes.flatMap((each) => ('failure' in each ? [each as FailedAgent] : [])),
    ],
  };
}

/** Rethrows any error as a Failure that names the node. */
export function runOnAgent<T>(link: NodeLink, act: (link: NodeLink) => Promise<T>): Promise<T> {
  return act(link).catch((error: unknown) => {
    throw toNodeFailure(link.nodeAddress, error);
  });
}

/** Returns the exit status for a command that needs a response from every agent. */
export function exitCodeForResponses({
  responded,
  unreachable,
}: {
  readonly responded: readonly unknown[];
  readonly unreachable: readonly FailedAgent[];
}): ExitCodeName {
  if (unreachable.length === 0) return 'ok';
  if (responded.length > 0) return 'degraded';
  const all = (exit: ExitCodeName) => unreachable.every(({ failure }) => failure.parts.exit === exit);
  return all('identity') ? 'identity' : all('refused') ? 'refused' : 'unreachable';
}

/** Formats one stderr line per failed node, followed by the suggested commands. */
export function failedAgentNotes(failed: readonly FailedAgent[], consequence = ''): OutputNote[] {
  const lines = failed.map(
    ({ nodeAddress, failure }) =>
      `${nodeAddress.name}${consequence === '' ? '' : ` ${consequence}`}: ${failure.parts.what}`,
  );
  const nexts = [...new Set(failed.flatMap(({ failure }) => failure.parts.next ?? []))];
  return [...lines, ...nexts.map(nextStep)];
}

export function failedAgentsDocument(failed: readonly FailedAgent[]) {
  return failed.map(({ nodeAddress, failure }) => ({ node: nodeAddress.name, why: failure.parts.what }));
}

/**
 * Connects to one agent, runs `act` and closes the connection. Errors are rethrown as a Failure that includes the node
 * name.
 */
export async function withAgent<T>(
  cluster: Cluster,
  nodeAddress: NodeAddress,
  act: (link: NodeLink) => Promise<T>,
): Promise<T> {
  const { responded, unreachable } = await withAgents(cluster, [nodeAddress], (connections) =>
    queryAgents(connections, act),
  );
  if (responded[0] === undefined) throw unreachable[0]!.failure;
  return responded[0].value;
}
