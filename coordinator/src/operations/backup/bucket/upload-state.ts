/** Uploads the sealed state directory to the bucket, and prunes earlier uploads. */
import { stateBackupObjectKey } from '@etcd-agent/offsite/formats';
import { newerCopyAdvice } from '../../../base/advice/state-copies.js';
import { Failure } from '../../../base/failure.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { claimBucketPrefix } from '../../../cluster/secrets/claim-prefix.js';
import { offsiteFailure } from '../../../cluster/secrets/s3-access.js';
import { readIntactStateFiles } from '../../../cluster/state-check/check-state.js';
import { readBackupKey } from '../../../store/state/backup-key.js';
import { readBackupReceipt, saveBackupReceipt } from '../../../store/state/backup-receipt.js';
import { planPush } from '../../../store/state/plan/plan-sync.js';
import { stateDigest } from '../../../store/state/state-digest.js';
import { encryptStateFiles } from '../../../store/state/state-encryption.js';
import { openStateBucket, readBucketCopy } from './bucket-copy.js';

const uploadsKept = 50;

/** The bucket's newest backup may have changes that the state directory lacks. */
export class NewerBackupFailure extends Failure {}

/**
 * Returns the object's key. Requires an S3 destination and a backup key. A failure is recorded for `status`. The state
 * lock is held only while the files are read, so a slow bucket blocks no other command.
 */
export async function uploadStateBackup(
  cluster: Cluster,
  msMax: number,
  cancel: AbortSignal,
): Promise<string> {
  let timeout: AbortSignal | undefined;
  const startTimeout = () => {
    timeout = AbortSignal.timeout(msMax);
    return AbortSignal.any([timeout, cancel]);
  };
  try {
    return await upload(cluster, startTimeout);
  } catch (error) {
    const what = 'cannot upload the state backup';
    const failure = cancel.aborted
      ? new Failure({ exit: 'interrupted', what: `${what}: interrupted` })
      : timeout?.aborted
        ? new Failure({ exit: 'unreachable', what: `${what}: timed out after ${msMax / 1000} s` })
        : error instanceof Failure
          ? error
          : offsiteFailure(error, what);
    const receipt = await readBackupReceipt(cluster.state);
    if (failure instanceof Failure)
      await saveBackupReceipt(cluster.state, { ...receipt, error: failure.parts.what });
    throw failure;
  }
}

async function upload(cluster: Cluster, startTimeout: () => AbortSignal): Promise<string> {
  const { state, topology } = cluster;
  const connect = await openStateBucket(cluster, startTimeout);
  await claimBucketPrefix(state, connect(), topology.name);
  const newest = await readBucketCopy(cluster, connect());
  const { files, backupKey, at } = await state.whileLocked('coordinator backup state', async () => ({
    files: await readIntactStateFiles(state),
    backupKey: await readBackupKey(state),
    // The name orders the backups, and the clock of another directory's host may be ahead.
    at: new Date(Math.max(Date.now(), newest === undefined ? 0 : Date.parse(newest.at) + 1)).toISOString(),
  }));
  const { newer } = planPush(files, newest === undefined ? [] : [newest]);
  if (newer.length > 0) throw new NewerBackupFailure({ exit: 'degraded', ...newerCopyAdvice(newer) });
  const { destination } = connect();
  const key = stateBackupObjectKey(destination, topology.name, at);
  const encrypted = await encryptStateFiles(files, topology.name, backupKey!.passphrase, at);
  // Deriving the key takes seconds on a busy host, which must not count toward the bucket's timeout.
  const bucket = connect();
  await bucket.put(key, Buffer.from(encrypted));
  const uploads = [...(await readBackupReceipt(state)).uploads, at];
  await saveBackupReceipt(state, { sha256: stateDigest(files), uploads: uploads.slice(-uploadsKept) });
  // Delete only what this directory uploaded, so that no other object in the bucket can displace a good backup. A
  // failure is ignored, because the credentials may not allow deletion.
  for (const old of uploads.slice(0, -uploadsKept))
    await bucket.delete(stateBackupObjectKey(destination, topology.name, old)).catch(() => {});
  return key;
}
