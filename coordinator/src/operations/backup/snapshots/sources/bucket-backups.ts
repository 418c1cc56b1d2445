/** Finds out which histories have backups in the bucket, and from when. Needs no private key. */
import { parseSegmentName, segmentNamePrefix } from '@etcd-agent/etcd';
import type { Bucket, RemoteSnapshot, SnapshotDescription, StoredObject } from '@etcd-agent/offsite';
import { isOffsiteError, logPrefix } from '@etcd-agent/offsite/formats';
import { historyIdOf } from '@etcd-agent/protocol';
import type { BackupObject } from './plan/choose-history.js';
import { backupReadFailure } from './read-failure.js';

export type DescribedSnapshot = RemoteSnapshot & SnapshotDescription & { readonly history: string };

const concurrentReads = 16;

/** Returns undefined if the snapshot is incomplete or its description is unusable. */
export async function describeSnapshot(
  bucket: Bucket,
  cluster: string,
  snapshot: RemoteSnapshot,
): Promise<DescribedSnapshot | undefined> {
  const { name, complete } = snapshot;
  if (!complete) return undefined;
  const { readSnapshotDescription } = await import('@etcd-agent/offsite');
  const description = await readSnapshotDescription(bucket, cluster, name).catch((error: unknown) => {
    if (isOffsiteError(error) && ['notFound', 'damagedObject', 'archived'].includes(error.kind))
      return undefined;
    throw backupReadFailure(error, `cannot read the description of s3:${name}`);
  });
  if (description === undefined) return undefined;
  const { incarnationId = '', clusterId = '' } = description;
  return { ...snapshot, ...description, history: historyIdOf({ bootstrapId: incarnationId, clusterId }) };
}

/** Keeps the order, and omits the snapshots without a usable description. */
export async function describeSnapshots(
  bucket: Bucket,
  cluster: string,
  snapshots: readonly RemoteSnapshot[],
): Promise<DescribedSnapshot[]> {
  const described: (DescribedSnapshot | undefined)[] = [];
  for (let at = 0; at < snapshots.length; at += concurrentReads) {
    const batch = snapshots.slice(at, at + concurrentReads);
    described.push(...(await Promise.all(batch.map((each) => describeSnapshot(bucket, cluster, each)))));
  }
  return described.filter((each) => each !== undefined);
}

/** Returns the snapshots, and the last log segment of each history. */
export async function listBackups(
  bucket: Bucket,
  cluster: string,
  snapshots: readonly DescribedSnapshot[],
): Promise<BackupObject[]> {
  const backups = snapshots.flatMap(
    ({ incarnationId, revision, takenAt, modifiedAt, name, defective }): BackupObject[] => {
      if (incarnationId === undefined) return [];
      const uploadedMs = Date.parse(modifiedAt);
      return [
        {
          incarnationId,
          revision,
          atMs: Date.parse(takenAt),
          uploadedMs,
          ...(!defective && { snapshot: name }),
        },
      ];
    },
  );
  const prefix = logPrefix(bucket.destination, cluster);
  try {
    for await (const history of historyFolders(bucket, prefix)) {
      const base = snapshots.find((each) => each.history === history && each.logIndex !== undefined);
      const segments = await segmentsAfter(bucket, prefix, history, base?.logIndex ?? 0);
      backups.push(...segments.slice(-1));
    }
  } catch (error) {
    // Credentials for a cluster without an archive need no access to the log.
    const hasArchive = snapshots[0]?.logIndex !== undefined;
    if (hasArchive || !isOffsiteError(error) || error.kind !== 'accessDenied')
      throw backupReadFailure(error, 'cannot list the archived log');
  }
  return backups;
}

/** Reads one page per history, because a log can have hundreds of thousands of objects. */
async function* historyFolders(bucket: Bucket, prefix: string): AsyncGenerator<string> {
  const folderOf = (key: string) => /^[0-9a-f-]{53}(?=\/)/.exec(key.slice(prefix.length))?.[0] ?? '';
  let history = '';
  for (;;) {
    const isEnough = ({ key }: StoredObject) => folderOf(key) > history;
    // Segment names start with a digit, so they all sort before this key.
    const bounds = { isEnough, ...(history !== '' && { startAfter: `${prefix}${history}/z` }) };
    const next = (await bucket.list(prefix, bounds)).find(isEnough);
    if (next === undefined) return;
    history = folderOf(next.key);
    yield history;
  }
}

async function segmentsAfter(
  bucket: Bucket,
  prefix: string,
  history: string,
  index: number,
): Promise<BackupObject[]> {
  const folder = `${prefix}${history}/`;
  const incarnationId = history.slice(0, history.lastIndexOf('-'));
  const objects = await bucket.list(folder, { startAfter: `${folder}${segmentNamePrefix(index)}` });
  return objects.flatMap(({ key, modifiedAt }) => {
    const name = parseSegmentName(key.slice(folder.length), '.age');
    if (name === undefined) return [];
    const uploadedMs = Date.parse(modifiedAt);
    // A segment without a sample has no time of its own.
    return [{ incarnationId, revision: name.revision, atMs: name.atMs || uploadedMs, uploadedMs }];
  });
}
