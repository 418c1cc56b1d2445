/** Collects the evidence that `scheduledSnapshots` needs to decide whether snapshots are overdue. */
import { modifiedAt } from '@etcd-agent/platform';
import type { PeerView } from '@etcd-agent/protocol';
import type { ClusterRecord } from '../../store/state/records.js';
import { askAgents, withAgents } from '../core/ask-agents.js';
import { wantedNodes } from '../core/finished-record.js';
import type { Cluster } from '../core/open-cluster.js';
import { readNewestEvents } from '../events/read-events.js';
import type { NodeLink } from '../link/dial-node.js';
import {
  isRestored,
  missedRestore,
  newestSnapshot,
  type ScheduleEvent,
  type ScheduleHistory,
  snapshotGraceMs,
} from './scheduled-snapshots.js';

/**
 * Returns undefined, without contacting any agent, if snapshots cannot be overdue: there is no schedule, a recent
 * snapshot exists, or the cluster was bootstrapped or adopted within the grace period.
 */
export async function scheduleHistory(
  cluster: Cluster,
  record: ClusterRecord | undefined,
  views: readonly PeerView[],
): Promise<ScheduleHistory | undefined> {
  if (record?.completedAt === undefined || record.underWay !== undefined) return undefined;
  if (record.adoption?.stage === 'taking') return undefined;
  const clusterAgeMs = Date.now() - Math.max(Date.parse(record.completedAt), Date.parse(record.recordedAt));
  const newest = newestSnapshot(views.filter((view) => !missedRestore(view, record)));
  const withoutSnapshotMs = Math.min(clusterAgeMs, newest?.ageMs ?? clusterAgeMs);
  const { snapshots: settings } = cluster.topology;
  const isAwaited = settings !== undefined && newest === null && isRestored(record);
  if (!isAwaited && withoutSnapshotMs <= snapshotGraceMs(settings)) return undefined;

  const wanted = wantedNodes(cluster.nodeAddresses, record);
  const responding = wanted.filter(({ name }) => views.some(({ node }) => node === name));
  const { answered } = await withAgents(
    cluster,
    responding,
    (reached) => askAgents(reached, (link) => readScheduleEvents(link, withoutSnapshotMs)),
    true,
  );
  return {
    unchangedMs: await unchangedMs(cluster),
    isRestored: isRestored(record),
    isComplete: responding.length === wanted.length,
    agents: answered.map(({ nodeAddress, value }) => ({ node: nodeAddress.name, events: value })),
  };
}

/** Returns the time since the topology or the cluster record last changed. */
export async function unchangedMs({ state }: Cluster): Promise<number> {
  const changes = await Promise.all(
    ['cluster.yaml', 'bootstrap.json'].map((name) => modifiedAt(state.file(name))),
  );
  return Date.now() - Math.max(...changes.map(Number));
}

async function readScheduleEvents(link: NodeLink, ageMsMax: number): Promise<ScheduleEvent[]> {
  const nowMs = Date.now() + link.clock.offsetMs;
  const { events } = await readNewestEvents(link, { sinceMs: nowMs - ageMsMax, limit: undefined });
  return events
    .filter(({ rule }) => rule === 'snapshot')
    .map(({ kind, message, at }) => ({ kind, message, ageMs: nowMs - Date.parse(at) }));
}
