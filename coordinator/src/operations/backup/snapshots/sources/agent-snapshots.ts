/** Lists the snapshots that the agents store. Needs neither etcd nor quorum. */

import { clusterFromSnapshotName } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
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
import { listMarkedSnapshots, type MarkedSnapshot } from '../snapshot-defects.js';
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
    const snapshots = mergeSnapshotsNewestFirst(responded.map(({ value }) => value));
    return use({ snapshots, unreachable, anyResponded: responded.length > 0 });
  });
}

async function snapshotsOn(link: NodeLink): Promise<AgentSnapshot[]> {
  const { snapshots } = await listMarkedSnapshots(link);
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
  { snapshots, unreachable, anyResponded }: AgentSnapshots,
): readonly AgentSnapshot[] {
  const scheduled = snapshots.filter(
    ({ name, origin, verified, defect }) =>
      origin === 'scheduled' &&
      (verified !== null || defect !== null) &&
      clusterFromSnapshotName(name) === topology.name,
  );
  if (scheduled.length > 0) return scheduled;
  const where = unreachable.map(({ failure }) => failure.parts.what);
  if (!anyResponded)
    throw new Failure({
      exit: exitCodeForResponses({ responded: [], unreachable }) === 'identity' ? 'identity' : 'unreachable',
      what: 'no agent could be queried for its snapshots',
      where,
      next: `${coordinator()} status`,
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
