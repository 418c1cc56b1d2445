/** Uploads the sealed state directory to the bucket, and prunes earlier uploads. */
import { stateBackupObjectKey } from '@etcd-agent/offsite/formats';
import { Failure } from '../../../base/failure.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { claimBucketPrefix } from '../../../cluster/secrets/claim-prefix.js';
import { offsiteFailure, readS3Credentials, readS3Destination } from '../../../cluster/secrets/s3-access.js';
import { readIntactStateFiles } from '../../../cluster/state-check/check-state.js';
import { readBackupKey } from '../../../store/state/backup-key.js';
import { readBackupReceipt, saveBackupReceipt, stateDigest } from '../../../store/state/backup-receipt.js';
import { encryptStateFiles } from '../../../store/state/state-encryption.js';

const uploadsKept = 50;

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

async function upload({ state, topology }: Cluster, startTimeout: () => AbortSignal): Promise<string> {
  const settings = topology.snapshots!.s3!;
  const { Bucket } = await import('@etcd-agent/offsite');
  const destination = await readS3Destination(settings);
  const credentials = await readS3Credentials(settings.stateCredentialsFile ?? settings.credentialsFile);
  const connect = () => new Bucket(destination, credentials, { signal: startTimeout(), attempts: 2 });
  await claimBucketPrefix(state, connect(), topology.name);
  const { files, backupKey, at } = await state.whileLocked('coordinator backup state', async () => ({
    files: await readIntactStateFiles(state),
    backupKey: await readBackupKey(state),
    at: new Date().toISOString(),
  }));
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
