/** Reads the bucket's newest state backup with the state directory's own credentials and key. */

import type { Bucket } from '@etcd-agent/offsite';
import { isOffsiteError } from '@etcd-agent/offsite/formats';
import type { StateVersion } from '@etcd-agent/protocol';
import { warning } from '../../../base/advice/warning.js';
import { showNotice } from '../../../base/notices.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { readS3Credentials, readS3Destination } from '../../../cluster/secrets/s3-access.js';
import { decryptCopy } from '../../../cluster/state-copies/read-copy.js';
import { readBackupKey } from '../../../store/state/backup-key.js';
import { readBackupReceipt } from '../../../store/state/backup-receipt.js';
import { readLocalReceipt } from '../../../store/state/local-receipt.js';
import type { FoundCopy } from '../../../store/state/plan/plan-sync.js';
import { headOf, historyOf, includesVersion } from '../../../store/state/plan/state-history.js';
import { exportTimeOf } from '../../../store/state/state-encryption.js';
import { readDigestedFiles } from '../../../store/state/state-files.js';
import { backupBytesMax, type Listed, listBackups } from './download-state.js';

export interface BucketCopy extends FoundCopy {
  readonly at: string;
  /** Set if the backup was decrypted. */
  readonly version?: StateVersion;
}

/** Every host can write to the bucket, so a name in the far future must not hold up the backups. */
const clockSkewMsMax = 60 * 60_000;
/** Limits the search behind objects that are no backups. */
const attemptsMax = 5;
/** A refresh or a key rotation continues without a bucket that does not respond. */
const optionalReadMsMax = 10_000;

/** Requires an S3 destination. Each call of the result starts a new timeout. */
export async function openStateBucket(
  { topology }: Cluster,
  timeout: () => AbortSignal,
): Promise<() => Bucket> {
  const settings = topology.snapshots!.s3!;
  const { Bucket } = await import('@etcd-agent/offsite');
  const destination = await readS3Destination(settings);
  const credentials = await readS3Credentials(settings.stateCredentialsFile ?? settings.credentialsFile);
  return () => new Bucket(destination, credentials, { signal: timeout(), attempts: 2 });
}

/** Returns undefined if there is no backup, or if the credentials may only write. */
export async function readBucketCopy(cluster: Cluster, bucket: Bucket): Promise<BucketCopy | undefined> {
  try {
    const listed = await listBackups(bucket, cluster.topology.name);
    const candidates = listed.filter(({ at }) => Date.parse(at) < Date.now() + clockSkewMsMax);
    for (const backup of candidates.slice(0, attemptsMax)) {
      const found = await readBackup(cluster, bucket, backup);
      if (found !== undefined) return { holder: backup.name, at: backup.at, ...found };
    }
    return undefined;
  } catch (error) {
    if (isOffsiteError(error) && error.kind === 'accessDenied') return undefined;
    throw error;
  }
}

/** Like `readBucketCopy`, but a failure is only a warning. Returns an empty list without a bucket or a key. */
export async function tryReadBucketCopy(cluster: Cluster): Promise<BucketCopy[]> {
  if (cluster.topology.snapshots?.s3 === undefined || (await readBackupKey(cluster.state)) === undefined)
    return [];
  try {
    const connect = await openStateBucket(cluster, () => AbortSignal.timeout(optionalReadMsMax));
    const found = await readBucketCopy(cluster, connect());
    return found === undefined ? [] : [found];
  } catch (error) {
    showNotice(warning('unknown', `cannot read the state backup in the bucket: ${(error as Error).message}`));
    return [];
  }
}

/** Returns undefined if the object is not the backup that its name promises. */
async function readBackup(
  { state }: Cluster,
  bucket: Bucket,
  { key, at }: Listed,
): Promise<Pick<BucketCopy, 'copy' | 'version'> | undefined> {
  const receipt = await readBackupReceipt(state);
  const { backups, rotatedTo } = await readLocalReceipt(state);
  const history = historyOf(await readDigestedFiles(state));
  // Without the agents' copies, a state has no history, and only the receipt shows what it descends from.
  const isAncestor = (version: StateVersion) =>
    version.digest === receipt.sha256 || includesVersion(history, version);
  const label = backups?.findLast((each) => each.at === at);
  const isSuperseded = label !== undefined && (label.version === undefined || isAncestor(label.version));
  if (isSuperseded || receipt.uploads.includes(at)) return { copy: { kind: 'none' } };
  const bytes = await bucket.get(key, backupBytesMax).catch((error: unknown) => {
    if (!isOffsiteError(error) || !['damagedObject', 'archived', 'notFound'].includes(error.kind))
      throw error;
  });
  const text = bytes?.toString('utf8');
  if (text === undefined || exportTimeOf(text) !== at) return undefined;
  const files = await decryptCopy(text, state);
  if (files !== undefined) {
    const version = headOf(historyOf(files));
    return {
      version,
      copy: version.digest === receipt.sha256 ? { kind: 'none' } : { kind: 'decrypted', files, text },
    };
  }
  // An older backup belongs to a previous cluster, or is part of the state that brought the key to this directory.
  const { createdAt, recipient } = (await readBackupKey(state))!;
  const isObsolete = at < createdAt && rotatedTo !== recipient;
  return { copy: isObsolete ? { kind: 'none' } : { kind: 'unreadable', version: undefined, text } };
}
