/** Warns if the snapshot to restore is from another cluster or history. */

import type { EtcdAdmin, EtcdConnection } from '@etcd-agent/etcd';
import {
  agentKeyPrefix,
  EtcdError,
  hashAtRevision,
  prefixRange,
  replayMemberName,
  salvageMemberName,
} from '@etcd-agent/etcd';
import type { SnapshotContent } from '@etcd-agent/protocol';
import { dbLoadMsPerByte } from '@etcd-agent/protocol';
import { warning } from '../../../base/advice/warning.js';
import { system } from '../../../base/system.js';
import { etcdNetwork } from '../../../cluster/members/etcd-network.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { isSnapshotFromCluster } from '../../backup/snapshots/snapshot-file.js';
import type { OpenSnapshot } from './pipeline/open-snapshot.js';
import type { PreparedSnapshot } from './pipeline/stages.js';
import type { RestorePlan } from './plan/plan-restore.js';

/** Short, so that a hung member does not delay planning. */
const responseMsMax = 3_000;
/** Timeout for a HashKV request, before the time for the database's size. */
const hashMsMin = 60_000;
const quickHashBytesMax = 4 * 1024 ** 2;

export type SnapshotOrigin = Pick<RestorePlan, 'losses' | 'warnings'> & { readonly isForeign?: true };

/** Checks whether the snapshot was taken from this cluster, and returns messages to show with the plan. */
export async function observeSnapshotOrigin(
  cluster: Cluster,
  { revisions }: ClusterRecord,
  { backend, isScheduled }: OpenSnapshot,
  { reviewed, content }: PreparedSnapshot,
): Promise<SnapshotOrigin> {
  const isFromCluster = await isSnapshotFromCluster(backend, cluster);
  const isSalvaged = backend.members.some(({ name }) => name === salvageMemberName);
  if (!isFromCluster && !isSalvaged && backend.lineage !== undefined)
    return foreign("the snapshot is from another cluster, whose data replaces all of this cluster's");
  // An agent's own snapshot or replay can conflict with the cluster only if a restore has reused revisions.
  const isOwn = isScheduled || backend.members.some(({ name }) => name === replayMemberName);
  const isKnown = isOwn && revisions?.repeated !== true;
  // No member has ever had the last revision of an edited snapshot.
  const same =
    isKnown || (reviewed.data.edited !== undefined && content.revision !== backend.revision)
      ? undefined
      : await isOfThisCluster(cluster, content);
  if (same?.equal === true)
    return {
      losses: [`the snapshot is from this cluster: ${same.node} had identical keys at that revision`],
      warnings: [],
    };
  // The KV hashes cannot always be compared, for example after a compaction or a restore.
  if (same === undefined && isFromCluster) return { losses: [], warnings: [] };
  if (same === undefined && isSalvaged)
    return {
      losses: [
        'a salvaged snapshot does not name its cluster: make sure that the data directory was from this one',
      ],
      warnings: [],
    };
  return foreign(
    same === undefined
      ? 'no member address in the snapshot matches these nodes: the snapshot is from another cluster, or predates an address change'
      : `${same.node} had different keys at revision ${content.revision}: the snapshot is from another cluster, or this cluster's history has diverged from it`,
  );
}

/** The operator has named the snapshot, and confirms that it replaces all data. */
function foreign(text: string): SnapshotOrigin {
  return { losses: [], warnings: [warning('requested', text)], isForeign: true };
}

/**
 * Checks whether the snapshot came from this cluster by comparing its KV hash with a member's hash at the same
 * revision. Returns undefined if no member responds or a later compaction prevents the comparison.
 */
async function isOfThisCluster(
  cluster: Cluster,
  content: Pick<SnapshotContent, 'revision' | 'hash' | 'compactRevision' | 'dbSizeBytes'>,
): Promise<{ readonly node: string; readonly equal: boolean } | undefined> {
  const credentials = await readAdminCredentials(cluster.state);
  for (const { name, clientURL } of cluster.nodeAddresses) {
    const admin = await etcdNetwork.connectEtcd({
      endpoint: clientURL,
      ...credentials,
      deadlineMs: Math.ceil(hashMsMin + content.dbSizeBytes * dbLoadMsPerByte),
    });
    try {
      await requireResponse(admin);
      const probe = { endpoint: clientURL, ...credentials, deadlineMs: responseMsMax };
      if (content.dbSizeBytes > quickHashBytesMax && (await hasCompactedSince(probe, content)))
        return undefined;
      const { hash, compactRevision } = await hashAtRevision(admin, content.revision);
      // The other members have the same compaction, and each would read its whole database to say so.
      return compactRevision === content.compactRevision
        ? { node: name, equal: hash === content.hash }
        : undefined;
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
    } finally {
      admin.close();
    }
  }
  return undefined;
}

/** Works without quorum. Throws EtcdError if the request times out. */
async function requireResponse(admin: EtcdAdmin): Promise<void> {
  const responded = new AbortController();
  const timeout = system.clock.sleep(responseMsMax, responded.signal).then(() => {
    throw new EtcdError('deadline', admin.endpoint, 'no response');
  });
  await Promise.race([admin.status(), timeout]).finally(() => responded.abort());
}

/** Whether the member has compacted since the snapshot. HashKV would read the whole database to say so. */
async function hasCompactedSince(
  connection: EtcdConnection,
  { compactRevision }: Pick<SnapshotContent, 'compactRevision'>,
): Promise<boolean> {
  const client = await etcdNetwork.connectKeys({ ...connection, responseBytesMax: 1024 ** 2 });
  try {
    await client.count(
      prefixRange(Buffer.from(agentKeyPrefix)),
      BigInt(compactRevision) > 0n ? compactRevision : '1',
    );
    return false;
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    return error.kind === 'compacted';
  } finally {
    client.close();
  }
}
