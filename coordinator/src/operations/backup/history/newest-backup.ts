/** Refuses `--until end` if the reachable hosts' logs end before another backup of the cluster. */
import { ignoreErrors } from '@etcd-agent/platform';
import { revisionFromSnapshotName } from '@etcd-agent/protocol';
import { warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import {
  newestSnapshotPredatesRestore,
  requireScheduledSnapshots,
  withAgentSnapshots,
} from '../snapshots/sources/agent-snapshots.js';
import { bucketOverview } from '../snapshots/sources/bucket-snapshots.js';
import { BucketLogArchive } from './bucket-log.js';
import { commandWithUntil, type PointInTimeRequest } from './failures.js';
import { currentHistoryId } from './resolve-recovery-target.js';

export interface NewestBackup {
  readonly name: string;
  readonly revision: number;
  /** How to use it, unless the caller's own advice says so. */
  readonly advice?: string;
}

/**
 * Returns undefined if the hosts' logs are expected to be the newest source, or if no other can be read. Call it before
 * the replay, because a serving cluster keeps adding backups.
 */
export async function findNewestBackup(
  { terminal }: CommandContext,
  cluster: Cluster,
  { failures }: AgentConnections,
  { argument, until, credentialsFile }: PointInTimeRequest,
): Promise<NewestBackup | undefined> {
  const { snapshots } = cluster.topology;
  if (until.kind !== 'end' || (argument ?? 'latest') !== 'latest') return undefined;
  if (!snapshots?.continuous) return newestOnAgents(cluster).catch(ignoreErrors(Failure));
  if (argument !== undefined || snapshots.s3 === undefined || failures.length === 0) return undefined;
  const revision = await bucketLogEnd(cluster, credentialsFile).catch(ignoreErrors(Failure));
  if (revision !== undefined) return { name: 'the log in the bucket', revision };
  terminal.show(
    warning(
      'unknown',
      'the bucket may have newer writes than the reachable hosts; to use it, name s3:latest',
    ),
  );
  return undefined;
}

export function refuseOutdatedReplay(revision: number, newest: NewestBackup | undefined): void {
  if (newest === undefined || newest.revision <= revision) return;
  const { name, advice = [] } = newest;
  throw new Failure({
    exit: 'refused',
    what: `the log on the reachable hosts ends at revision ${revision}, but ${name} reaches ${newest.revision}`,
    next: [advice, commandWithUntil(revision, "the end of the hosts' log")].flat().join('\n'),
  });
}

/** A host keeps its log until its next snapshot after archiving is disabled. */
function newestOnAgents(cluster: Cluster): Promise<NewestBackup | undefined> {
  return withAgentSnapshots(cluster, async (found) => {
    const snapshot = requireScheduledSnapshots(cluster, found).find(({ defect }) => defect === null);
    if (snapshot === undefined || (await newestSnapshotPredatesRestore(cluster, snapshot))) return undefined;
    const name = `${snapshot.link.nodeAddress.name}:${snapshot.name}`;
    const advice = `for the newest data, use ${name} without --until`;
    return { name, revision: revisionFromSnapshotName(snapshot.name), advice };
  });
}

async function bucketLogEnd(cluster: Cluster, credentialsFile: string | undefined): Promise<number> {
  const overview = await bucketOverview(cluster, credentialsFile);
  if (overview.kind === 'failed') throw overview.failure;
  const current = await currentHistoryId(cluster);
  const ranges = await new BucketLogArchive(overview.bucket, cluster.topology.name).ranges(
    overview.snapshots,
  );
  return Math.max(
    0,
    ...ranges.filter(({ history }) => history === current).map(({ until }) => until.revision),
  );
}
