/** Collects the input for `uploadedSnapshots`. */
import { isDeepStrictEqual } from 'node:util';
import type { PeerView, S3Settings } from '@etcd-agent/protocol';
import type { ClusterRecord } from '../../store/state/records.js';
import { wantedNodes } from '../core/finished-record.js';
import type { Cluster } from '../core/open-cluster.js';
import type { NodeLink } from '../link/dial-node.js';
import { secretDigest } from '../offsite/agent-secrets.js';
import { readUploadConfig, uploadSecret } from '../offsite/configure-uploads.js';
import { unchangedMs } from './schedule-history.js';
import { isRestored, missedRestore } from './scheduled-snapshots.js';
import type { AgentUploads, UploadFacts } from './uploaded-snapshots.js';

/** Returns undefined if the agent does not answer. */
export async function agentUploads(link: NodeLink, settings: S3Settings): Promise<AgentUploads | undefined> {
  const status = await link.call('s3.status', {}).catch(() => undefined);
  if (status === undefined) return undefined;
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
export async function uploadFacts(
  cluster: Cluster,
  record: ClusterRecord | undefined,
  reported: readonly AgentUploads[],
  views: readonly PeerView[],
): Promise<UploadFacts | undefined> {
  const settings = cluster.topology.snapshots?.s3;
  if (settings === undefined) return undefined;
  if (record?.completedAt === undefined || record.underWay !== undefined) return undefined;
  const wanted = wantedNodes(cluster.nodeAddresses, record);
  // If the coordinator's files are unreadable, the agents' configuration may still be current.
  const current = await readUploadConfig(cluster.state, settings).then(
    (config) => secretDigest(uploadSecret, config),
    () => undefined,
  );
  const agents = wanted
    .flatMap(({ name }) => reported.find(({ node }) => node === name) ?? [])
    .map((agent) =>
      views.some((view) => view.node === agent.node && missedRestore(view, record))
        ? { ...agent, newest: null }
        : agent,
    )
    .map((agent) =>
      current === undefined || agent.configSha256 === current ? agent : { ...agent, isConfigured: false },
    );
  return {
    agents,
    isRestored: isRestored(record),
    isComplete: agents.length === wanted.length,
    unchangedMs: await unchangedMs(cluster),
  };
}
