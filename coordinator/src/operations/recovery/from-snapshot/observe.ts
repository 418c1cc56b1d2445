/** Collects each member's revision and data directory state, which are needed to plan or undo a restore. */

import { EtcdError, type EtcdVersion, featuresOf } from '@etcd-agent/etcd';
import { withoutForeignClusters } from '@etcd-agent/protocol';
import type { Failure } from '../../../base/failure.js';
import { system } from '../../../base/system.js';
import { collectAnswers, requireAnswers } from '../../../cluster/agents/optional-query.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { SlowAgentFailure, toNodeFailure } from '../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { queryStatuses } from '../../../cluster/members/probe-members.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { RestoreFacts, RestoreNodeFacts } from './plan/plan-restore.js';
import type { RestoreUndoNode } from './plan/plan-undo.js';
import { currentRevisionHistory, type RevisionHistory } from './plan/revisions.js';
import { findUnmanagedData, type UnmanagedData } from './plan/unmanaged-data.js';

/** Timeout for etcd status requests. It is short so that a hung member does not delay planning. */
const responseMsMax = 3_000;

/**
 * Collects the inputs for the restore planner. The snapshot and option fields of the result are set to defaults, which
 * the caller should override.
 */
export async function observeForRestore(
  cluster: Cluster,
  record: ClusterRecord,
  connections: AgentConnections,
  etcd: EtcdVersion,
): Promise<RestoreFacts> {
  const [nodes, revisions] = await Promise.all([
    revisionsOf(cluster).then((reported) => observeNodes(cluster, record, connections, reported)),
    observeRevisions(cluster, record, connections),
  ]);
  return {
    nodes,
    revisions,
    without: [],
    leaveOut: '--without',
    removed: record.unwanted,
    snapshot: { bytes: 1, seal: 'right', isKubernetes: false, content: undefined },
    allowNoChecksum: false,
    bumpRevision: undefined,
    canBump: featuresOf(etcd).bumpRevision,
    isOnNewHosts: record.completedAt === undefined,
  };
}

/** Inspects the hosts again, but not etcd, whose revisions do not advance without a quorum. */
export async function withCurrentHosts(
  cluster: Cluster,
  record: ClusterRecord,
  connections: AgentConnections,
  facts: RestoreFacts,
): Promise<RestoreFacts> {
  const linked = facts.nodes.filter((node) => node.kind === 'linked');
  const revisions = new Map(linked.map(({ name, revision }) => [name, revision]));
  return { ...facts, nodes: await observeNodes(cluster, record, connections, revisions) };
}

export async function observeUnmanagedData(
  record: ClusterRecord,
  links: readonly NodeLink[],
  { nodes }: RestoreFacts,
): Promise<UnmanagedData[]> {
  // A report takes seconds on a running member, and one that runs on this cluster's data needs none.
  const suspects = nodes.filter(
    (node) => node.kind === 'linked' && (node.data.kind !== 'ours' || node.revision === undefined),
  );
  const queried = links.filter(({ nodeAddress }) => suspects.some(({ name }) => name === nodeAddress.name));
  const responded = await requireAnswers(queried, 'the disk report', (link) => link.call('disk.report', {}));
  return responded.flatMap(({ value }) => findUnmanagedData(value, record));
}

export function linksForNodes({ links }: AgentConnections, nodes: readonly string[]): NodeLink[] {
  return links.filter(({ nodeAddress }) => nodes.includes(nodeAddress.name));
}

async function observeNodes(
  cluster: Cluster,
  record: ClusterRecord,
  connections: AgentConnections,
  revisions: ReadonlyMap<string, string | undefined>,
): Promise<RestoreNodeFacts[]> {
  const known = [
    record.clusterId,
    ...withoutForeignClusters(record.previous).map(({ clusterId }) => clusterId),
  ];
  return Promise.all(
    cluster.nodeAddresses.map(async (nodeAddress): Promise<RestoreNodeFacts> => {
      const { name } = nodeAddress;
      const found = await query(connections, nodeAddress, system.randomUUID());
      if (found.kind === 'silent') return { name, ...found };
      const { dataDir, fileSystem, freeBytes, moveBlocker } = found.view;
      const [space] = await collectAnswers(
        linksForNodes(connections, [name]),
        'the space for working files',
        ({ call }) => call('work.space', {}),
      );
      const isKnown = dataDir.kind === 'foreign' && known.includes(dataDir.clusterId ?? '');
      const data =
        dataDir.kind === 'missing' || dataDir.kind === 'empty'
          ? ({ kind: 'none' } as const)
          : dataDir.kind === 'ours' || isKnown
            ? ({ kind: 'ours' } as const)
            : ({ kind: dataDir.kind, why: dataDir.why } as const);
      return {
        name,
        kind: 'linked',
        generation: found.generation,
        dataDir: nodeAddress.dataDir,
        data,
        fileSystem,
        freeBytes: freeBytes + (space?.value.evictableBytes ?? 0),
        work: space?.value,
        moveBlocker,
        revision: revisions.get(name),
      };
    }),
  );
}

/**
 * Collects the node state needed to undo a restore. `of` is the restore ID, and `previous` is the cluster that the
 * restore replaced.
 */
export async function observeForUndo(
  cluster: Cluster,
  of: string,
  previous: Pick<ClusterRecord, 'bootstrapId'>,
  connections: AgentConnections,
): Promise<RestoreUndoNode[]> {
  const revisions = await revisionsOf(cluster);
  return Promise.all(
    cluster.nodeAddresses.map(async (nodeAddress): Promise<RestoreUndoNode> => {
      const { name } = nodeAddress;
      const found = await query(connections, nodeAddress, of);
      if (found.kind === 'silent') return { name, ...found };
      const { dataDir, quarantine, repairOf, fileSystem, moveBlocker } = found.view;
      return {
        name,
        kind: 'linked',
        quarantined: quarantine?.clusterId ?? null,
        log: quarantine?.log,
        data:
          dataDir.kind === 'ours' && dataDir.wal.kind === 'present'
            ? dataDir.wal.clusterId
            : dataDir.kind === 'foreign'
              ? (dataDir.clusterId ?? null)
              : null,
        repairing: repairOf === previous.bootstrapId,
        dataDir: nodeAddress.dataDir,
        fileSystem,
        moveBlocker,
        revision: revisions.get(name),
      };
    }),
  );
}

/**
 * Collects each member's revision. If a member does not respond, its revision is estimated as the revision in its
 * database plus the number of unapplied log entries.
 */
export async function observeRevisions(
  cluster: Cluster,
  record: ClusterRecord,
  connections: AgentConnections,
): Promise<RevisionHistory> {
  const reported = await revisionsOf(cluster);
  const links = connections.links.filter(({ nodeAddress }) => !reported.has(nodeAddress.name));
  const responded = await collectAnswers(links, 'the disk report', (link) => link.call('disk.report', {}));
  const onDisk = responded.flatMap(({ value: { data } }) => {
    if (data.kind !== 'wal' || data.database.kind !== 'read') return [];
    const { revision, consistentIndex } = data.database;
    const ahead = data.end.kind === 'read' ? BigInt(data.end.lastIndex) - BigInt(consistentIndex) : 0n;
    return [String(BigInt(revision) + (ahead > 0n ? ahead : 0n))];
  });
  return currentRevisionHistory([...reported.values(), ...onDisk], record.revisions, record.previous.length);
}

async function revisionsOf(cluster: Cluster): Promise<ReadonlyMap<string, string>> {
  const credentials = await readAdminCredentials(cluster.state);
  const revisions = new Map<string, string>();
  for (const { name, response } of await queryStatuses(cluster.nodeAddresses, credentials, responseMsMax))
    if (!(response instanceof EtcdError) && !revisions.has(name)) revisions.set(name, response.revision);
  return revisions;
}

async function query(
  { links, failures }: AgentConnections,
  nodeAddress: Cluster['nodeAddresses'][number],
  operation: string,
) {
  const link = links.find((each) => each.nodeAddress.name === nodeAddress.name);
  const unreachable = (failure: Failure | undefined) =>
    ({
      kind: 'silent',
      why: failure?.parts.what ?? `${nodeAddress.name} was not contacted`,
      isSlow: failure instanceof SlowAgentFailure,
    }) as const;
  if (link === undefined)
    return unreachable(failures.find((each) => each.nodeAddress.name === nodeAddress.name)?.failure);
  const { generation } = link.hello;
  // The agent has never received a member spec, so it has no data directory configured.
  if (generation === 0) return { kind: 'linked', generation, view: unconfigured } as const;
  try {
    return { kind: 'linked', generation, view: await link.call('operation.look', { operation }) } as const;
  } catch (error) {
    return unreachable(toNodeFailure(nodeAddress, error));
  }
}

const unconfigured = {
  dataDir: { kind: 'missing' },
  quarantine: null,
  repairOf: null,
  fileSystem: 'neverSeen',
  moveBlocker: undefined,
  freeBytes: Number.MAX_SAFE_INTEGER,
} as const;
