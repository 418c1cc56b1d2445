/** The upload worker: a child process that runs one job. The agent's own process never loads this module. */
import { constants, setPriority } from 'node:os';
import { parseSegmentName } from '@etcd-agent/etcd';
import {
  type Bucket,
  claimOwnership,
  deleteSnapshot,
  foreignOwnerProblem,
  isOffsiteError,
  listSnapshots,
  logPrefix,
  markSnapshotDefective,
  probeBucket,
  readOwnership,
  readSnapshotDescription,
  snapshotName,
  snapshotsPrefix,
  uploadSnapshot,
} from '@etcd-agent/offsite';
import { historyIdOf } from '@etcd-agent/protocol';
import { serveJob } from '../../host/worker-process.js';
import { failedJobResult, type UploadJob, type UploadJobResult } from './job.js';
import { openBucket } from './open-bucket.js';
import {
  abandonedUploadMs,
  logToPrune,
  type RemoteSnapshot,
  remoteSnapshotsToPrune,
} from './plan/retention.js';

/** An operator is waiting for a check, so it gives up early. */
const checkLimits = { idleMs: 10_000, requestMs: 15_000, attempts: 2 } as const;

export async function runUploadWorker(): Promise<void> {
  try {
    setPriority(constants.priority.PRIORITY_BELOW_NORMAL);
  } catch {
    // A customized unit may deny the system call. The upload matters more than its priority.
  }
  await serveJob((job: UploadJob) =>
    execute(job).catch((error: Error) =>
      isOffsiteError(error)
        ? failedJobResult(error.kind, error.message, error.likelyCause)
        : failedJobResult(
            'workerFailed',
            error.message,
            'Check the snapshot directory and the agent log on that host.',
          ),
    ),
  );
}

async function execute(job: UploadJob): Promise<UploadJobResult> {
  const { cluster, node, config } = job;
  const bucket = openBucket(config, job.kind === 'check' ? checkLimits : {});
  const { destination } = bucket;
  const ownership = await (job.kind === 'upload' ? claimOwnership : readOwnership)(
    bucket,
    cluster,
    config.owner,
  );
  if (ownership === 'foreign') {
    const { kind, message, likelyCause } = foreignOwnerProblem(destination, cluster);
    return failedJobResult(kind, message, likelyCause);
  }
  switch (job.kind) {
    case 'check':
      if (job.log) await probeBucket(bucket, cluster, node, logPrefix(destination, cluster));
      return {
        kind: 'writable',
        ...(await probeBucket(bucket, cluster, node, snapshotsPrefix(destination, cluster))),
      };
    case 'mark':
      await markSnapshotDefective(bucket, cluster, snapshotName(job), job.reason);
      return { kind: 'marked' };
    case 'prune':
      return { kind: 'pruned', names: await pruneBucket(bucket, job) };
    case 'upload': {
      const { name: _, ...snapshot } = job.snapshot;
      const { name: uploaded } = await uploadSnapshot(bucket, {
        file: job.file,
        description: {
          ...snapshot,
          revision: Number(snapshot.revision),
          cluster,
          node,
          testRestore: 'passed',
          recipients: config.recipients,
        },
      });
      const { takenAt, revision, sizeBytes: bytes } = snapshot;
      const uploadedAt = new Date().toISOString();
      return { kind: 'uploaded', snapshot: { name: uploaded, takenAt, uploadedAt, revision, bytes } };
    }
  }
}

const concurrentRequests = 8;

/** Deletes the snapshots that `uploaded` supersedes and returns their names. Also aborts stale multipart uploads. */
async function pruneBucket(
  bucket: Bucket,
  { cluster, config, after: uploaded, cleanTimes }: Extract<UploadJob, { kind: 'prune' }>,
): Promise<string[]> {
  const listed = await listSnapshots(bucket, cluster);
  const snapshots: RemoteSnapshot[] = [];
  for (let at = 0; at < listed.length; at += concurrentRequests) {
    const batch = listed
      .slice(at, at + concurrentRequests)
      .map(async ({ name, revision, modifiedAt, complete, defective }) => ({
        name,
        revision,
        modifiedMs: Date.parse(modifiedAt),
        history: undefined,
        defective,
        ...(complete && (await positionOf(bucket, cluster, name))),
      }));
    snapshots.push(...(await Promise.all(batch)));
  }
  const names = remoteSnapshotsToPrune(snapshots, uploaded, config.settings.keep, cleanTimes);
  const marked = new Set(listed.filter(({ defective }) => defective).map(({ name }) => name));
  for (const name of names) await deleteSnapshot(bucket, cluster, name, marked.has(name));
  const log = logToPrune(snapshots, uploaded, names);
  if (log !== undefined)
    await pruneLog(bucket, `${logPrefix(bucket.destination, cluster)}${log.history}/`, log.last);
  await bucket
    .abortStaleUploads(snapshotsPrefix(bucket.destination, cluster), abandonedUploadMs)
    .catch((error: unknown) => {
      // Listing multipart uploads is a separate permission, and some servers do not implement it.
      if (!isOffsiteError(error)) throw error;
    });
  return names;
}

/** Deletes page by page, so an interrupted run leaves less for the next one. */
export async function pruneLog(
  bucket: Pick<Bucket, 'pages' | 'delete'>,
  prefix: string,
  last: number,
): Promise<void> {
  const lastOf = (key: string) => parseSegmentName(key.slice(prefix.length), '.age')?.last ?? Number.NaN;
  for await (const objects of bucket.pages(prefix)) {
    const obsolete = objects.filter(({ key }) => lastOf(key) <= last);
    for (let at = 0; at < obsolete.length; at += concurrentRequests)
      await Promise.all(obsolete.slice(at, at + concurrentRequests).map(({ key }) => bucket.delete(key)));
    if (objects.some(({ key }) => lastOf(key) > last)) return;
  }
}

async function positionOf(
  bucket: Bucket,
  cluster: string,
  name: string,
): Promise<Pick<RemoteSnapshot, 'history' | 'logIndex'> | undefined> {
  try {
    const {
      incarnationId,
      clusterId = '',
      testRestore,
      logIndex,
    } = await readSnapshotDescription(bucket, cluster, name);
    return incarnationId !== undefined && testRestore === 'passed'
      ? { history: historyIdOf({ bootstrapId: incarnationId, clusterId }), logIndex }
      : undefined;
  } catch (error) {
    // Another agent may have just pruned the snapshot. A damaged description says nothing about its owner.
    if (isOffsiteError(error) && ['notFound', 'damagedObject', 'archived'].includes(error.kind))
      return undefined;
    throw error;
  }
}
