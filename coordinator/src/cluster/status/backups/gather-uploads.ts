/** Collects the input for `uploadedSnapshots`. */

import { isDeepStrictEqual } from 'node:util';
import { modifiedAt } from '@etcd-agent/platform';
import type { PeerView, S3Settings } from '@etcd-agent/protocol';
import type { ClusterRecord } from '../../../store/state/records.js';
import { queryOptional } from '../../agents/optional-query.js';
import { withAgents } from '../../agents/query-agents.js';
import { readNewestEvents } from '../../events/read-events.js';
import type { AgentConnections } from '../../link/connect.js';
import type { NodeLink } from '../../link/dial-node.js';
import { desiredNodes } from '../../record/bootstrapped-record.js';
import type { Cluster } from '../../record/open-cluster.js';
import { secretDigest } from '../../secrets/agent-secrets.js';
import { readUploadConfig, s3UploadSecret } from '../../secrets/configure-uploads.js';
import type { UnreadFact } from '../unread.js';
import {
  agentMissedRestore,
  newestSnapshot,
  type SnapshotScheduleEvent,
  type SnapshotScheduleHistory,
  snapshotGraceMs,
  wasClusterRestored,
} from './scheduled-snapshots.js';
import type { AgentUploads, UploadFacts } from './uploaded-snapshots.js';

export async function queryAgentUploads(link: NodeLink, settings: S3Settings): Promise<AgentUploads> {
  const status = await link.call('s3.status', {});
  const node = link.nodeAddress.name;
  if (!isDeepStrictEqual(status.config?.settings, settings))
    return { node, isConfigured: false, newest: null, failure: null };
  const ageOf = (at: string) => Math.max(0, Math.round(Date.now() + link.clock.offsetMs - Date.parse(at)));
  const { newest, failure } = status;
  return {
    node,
    isConfigured: true,
    configSha256: status.config?.sha256,
    newest: newest && { name: newest.name, ageMs: ageOf(newest.takenAt) },
    failure: failure && { ...failure.problem, forMs: ageOf(failure.since) },
  };
}

/** Returns undefined while the agents take no snapshots: before the bootstrap completes and during a restore. */
export async function gatherUploadFacts(
  cluster: Cluster,
  record: ClusterRecord | undefined,
  reported: readonly AgentUploads[],
  views: readonly PeerView[],
): Promise<UploadFacts | undefined> {
  const settings = cluster.topology.snapshots?.s3;
  if (settings === undefined) return undefined;
  if (record?.completedAt === undefined || record.underWay !== undefined) return undefined;
  const desired = desiredNodes(cluster.nodeAddresses, record);
  // If the coordinator's files are unreadable, the agents' configuration may still be current.
  const current = await readUploadConfig(cluster.state, settings).then(
    (config) => secretDigest(s3UploadSecret, config),
    () => undefined,
  );
  const agents = desired
    .flatMap(({ name }) => reported.find(({ node }) => node === name) ?? [])
    .map((agent) =>
      views.some((view) => view.node === agent.node && agentMissedRestore(view, record))
        ? { ...agent, newest: null }
        : agent,
    )
    .map((agent) =>
      current === undefined || agent.configSha256 === current ? agent : { ...agent, isConfigured: false },
    );
  return {
    agents,
    isRestored: wasClusterRestored(record),
    isComplete: agents.length === desired.length,
    unchangedMs: await unchangedMs(cluster),
  };
}

/**
 * Returns undefined, without contacting any agent, if snapshots cannot be overdue: there is no schedule, a recent
 * snapshot exists, or the cluster was bootstrapped or adopted within the grace period.
 */
export async function gatherSnapshotScheduleHistory(
  cluster: Cluster,
  record: ClusterRecord | undefined,
  views: readonly PeerView[],
): Promise<(SnapshotScheduleHistory & { readonly unread: readonly UnreadFact[] }) | undefined> {
  if (record?.completedAt === undefined || record.underWay !== undefined) return undefined;
  if (record.adoption?.stage === 'taking') return undefined;
  const clusterAgeMs = Math.abs(
    Date.now() - Math.max(Date.parse(record.completedAt), Date.parse(record.recordedAt)),
  );
  const newest = newestSnapshot(views.filter((view) => !agentMissedRestore(view, record)));
  const withoutSnapshotMs = Math.min(clusterAgeMs, newest?.ageMs ?? clusterAgeMs);
  const { snapshots: settings } = cluster.topology;
  const desired = desiredNodes(cluster.nodeAddresses, record);
  const responding = desired.filter(({ name }) => views.some(({ node }) => node === name));
  const isComplete = responding.length === desired.length;
  const isAwaited = settings !== undefined && newest === null && (isComplete || wasClusterRestored(record));
  if (!isAwaited && withoutSnapshotMs <= snapshotGraceMs(settings)) return undefined;

  const agents: SnapshotScheduleHistory['agents'][number][] = [];
  const unread: UnreadFact[] = [];
  const read = async (link: NodeLink): Promise<void> => {
    const node = link.nodeAddress.name;
    const result = await queryOptional(link, () => readScheduleEvents(link, withoutSnapshotMs));
    if (result.kind === 'answered') agents.push({ node, events: result.value });
    else unread.push({ fact: 'scheduleHistory', node, why: result.failure.parts.what });
  };
  const readAll = async ({ links, failures }: AgentConnections): Promise<void> => {
    for (const { nodeAddress, failure } of failures)
      unread.push({ fact: 'scheduleHistory', node: nodeAddress.name, why: failure.parts.what });
    await Promise.all(links.map(read));
  };
  await withAgents(cluster, responding, readAll, true);
  return {
    unchangedMs: await unchangedMs(cluster),
    isRestored: wasClusterRestored(record),
    isComplete,
    agents: responding.flatMap(({ name }) => agents.filter(({ node }) => node === name)),
    unread,
  };
}

/** Returns the time since the topology or the cluster record last changed. A future date must not extend the grace period. */
async function unchangedMs({ state }: Cluster): Promise<number> {
  const changes = await Promise.all(
    ['cluster.yaml', 'bootstrap.json'].map((name) => modifiedAt(state.file(name))),
  );
  return Math.abs(Date.now() - Math.max(...changes.map(Number)));
}

async function readScheduleEvents(link: NodeLink, ageMsMax: number): Promise<SnapshotScheduleEvent[]> {
  const nowMs = Date.now() + link.clock.offsetMs;
  const { events } = await readNewestEvents(link, { sinceMs: nowMs - ageMsMax, limit: undefined });
  return events
    .filter(({ rule }) => rule === 'snapshot')
    .map(({ kind, message, at }) => ({ kind, message, ageMs: nowMs - Date.parse(at) }));
}
