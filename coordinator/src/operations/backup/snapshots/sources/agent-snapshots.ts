/** Lists the snapshots that the agents store. Needs neither etcd nor quorum. */

import { ignoreErrors } from '@etcd-agent/platform';
import { clusterFromSnapshotName, Fault, LinkError } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import type { UnreadBackups } from '../../../../cluster/agents/available-snapshots.js';
import {
  exitCodeForResponses,
  type FailedAgent,
  ignoreRemovedNodeFailures,
  queryAgents,
  withAgents,
} from '../../../../cluster/agents/query-agents.js';
import { toNodeFailure } from '../../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../../cluster/link/dial-node.js';
import { readLostClusterRecord } from '../../../../cluster/record/bootstrapped-record.js';
import { type Cluster, readClusterRecord } from '../../../../cluster/record/open-cluster.js';
import {
  agentMissedRestore,
  wasClusterRestored,
} from '../../../../cluster/status/backups/scheduled-snapshots.js';
import { listMarkedSnapshots, type MarkedSnapshot, noMetadataText } from '../snapshot-defects.js';
import { mergeSnapshotsNewestFirst } from './newest-first.js';

export interface AgentSnapshot extends MarkedSnapshot {
  readonly link: NodeLink;
  /** Measured on the agent's clock, so clock skew does not affect it. */
  readonly ageMs: number;
}

export interface AgentSnapshots {
  /** Newest first. */
  readonly snapshots: readonly AgentSnapshot[];
  /** The agents that could not be queried, excluding those on removed nodes. */
  readonly unreachable: readonly FailedAgent[];
  readonly anyResponded: boolean;
  /** The `unreachable` agents that responded, but cannot read their snapshot directory. */
  readonly unread?: readonly UnreadBackups[];
  /** The snapshots that cannot be selected, because they have no valid metadata. */
  readonly omitted?: readonly OmittedSnapshot[];
}

export interface OmittedSnapshot {
  readonly node: string;
  readonly name: string;
  readonly why: string;
}

/** Passes the agents' snapshots to `use`, and closes the connections afterward. */
export async function withAgentSnapshots<T>(
  cluster: Cluster,
  use: (found: AgentSnapshots) => Promise<T>,
): Promise<T> {
  const record = (await readClusterRecord(cluster.state)) ?? { unwanted: [] };
  return withAgents(cluster, cluster.nodeAddresses, async (connections) => {
    const { responded, unreachable } = await queryAgents(
      ignoreRemovedNodeFailures(connections, record),
      snapshotsOn,
    );
    const lists = responded.map(({ value }) => value.snapshots);
    const omitted = responded.flatMap(({ value }) => value.omitted);
    const unread: UnreadBackups[] = [];
    for (const link of connections.links) {
      const node = link.nodeAddress.name;
      if (!unreachable.some(({ nodeAddress }) => nodeAddress.name === node)) continue;
      const available = await link.call('snapshot.available', {}).catch(ignoreErrors(Fault, LinkError));
      if (!available?.unreadable) continue;
      unread.push({ node, reason: available.unreadable });
      // A refused recovery may have named one of its working files.
      lists.push(
        withAges(
          link,
          available.snapshots.map((each) => ({ ...each, defect: null })),
        ),
      );
    }
    const snapshots = mergeSnapshotsNewestFirst(lists);
    return use({ snapshots, unreachable, unread, omitted, anyResponded: responded.length > 0 });
  });
}

async function snapshotsOn(
  link: NodeLink,
): Promise<{ snapshots: AgentSnapshot[]; omitted: OmittedSnapshot[] }> {
  const { snapshots, withoutMetadata, directory } = await listMarkedSnapshots(link);
  const node = link.nodeAddress.name;
  const omitted = withoutMetadata.map((name) => ({ node, name, why: noMetadataText(directory) }));
  return { snapshots: withAges(link, snapshots), omitted };
}

/** The name of a scheduled snapshot starts with its cluster and its time. */
export function omittedAfter({ omitted = [] }: AgentSnapshots, { name }: AgentSnapshot): OmittedSnapshot[] {
  return omitted.filter((each) => each.name > name);
}

export function describeOmitted({ node, name, why }: OmittedSnapshot): string {
  return `${node}:${name}: ${why}`;
}

function withAges(link: NodeLink, snapshots: readonly MarkedSnapshot[]): AgentSnapshot[] {
  const nowMs = Date.now() + link.clock.offsetMs;
  return snapshots.map((snapshot) => ({ ...snapshot, link, ageMs: nowMs - Date.parse(snapshot.at) }));
}

/** Whether an agent's newest scheduled snapshot was taken before the last finished restore, undo or recovery. */
export async function newestSnapshotPredatesRestore(
  { state }: Cluster,
  { link }: AgentSnapshot,
): Promise<boolean> {
  const record = await readClusterRecord(state);
  if (record === undefined || !wasClusterRestored(record) || record.underWay !== undefined) return false;
  if ((await readLostClusterRecord(state)) !== undefined) return false;
  // The agent reports an age only for a snapshot of the current data.
  const view = await link.call('peer.view', {}).catch((error: unknown) => {
    throw toNodeFailure(link.nodeAddress, error);
  });
  return view.snapshotAgeMs === null || agentMissedRestore(view, record);
}

/** Returns this cluster's scheduled snapshots that are verified, wrong or damaged, newest first. Throws Failure if there are none. */
export function requireScheduledSnapshots(
  { topology }: Cluster,
  { snapshots, unreachable, anyResponded, unread = [], omitted = [] }: AgentSnapshots,
): readonly AgentSnapshot[] {
  const scheduled = snapshots.filter(
    ({ name, origin, verified, defect }) =>
      origin === 'scheduled' &&
      (verified !== null || defect !== null) &&
      clusterFromSnapshotName(name) === topology.name,
  );
  if (scheduled.length > 0) return scheduled;
  const where = [...unreachable.map(({ failure }) => failure.parts.what), ...omitted.map(describeOmitted)];
  if (!anyResponded)
    throw new Failure({
      exit: exitCodeForResponses({ responded: [], unreachable }) === 'identity' ? 'identity' : 'unreachable',
      what: `no agent could ${unread.length === 0 ? 'be queried for' : 'read'} its snapshots`,
      where,
      next: `${coordinator()} status${unread.length === 0 ? '' : '   # shows how to repair the storage; a snapshot file works without it'}`,
    });
  throw new Failure({
    exit: 'failed',
    what: `no ${unreachable.length === 0 ? '' : 'reachable '}agent has a verified scheduled snapshot`,
    where,
    ...(topology.snapshots === undefined
      ? refusalAdvice.snapshotsNotScheduled()
      : refusalAdvice.snapshotsOverdue()),
  });
}
