/** Creates or rotates the backup key. The state refers to a key only after its recovery file is safely on disk. */

import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { stateBackupPrefix } from '@etcd-agent/offsite/formats';
import type { S3Settings } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { localDisk } from '../../../base/local-disk.js';
import { readEditedTopology } from '../../../cluster/record/bootstrapped-record.js';
import { type Cluster, openCluster } from '../../../cluster/record/open-cluster.js';
import { claimBucketPrefix, refuseClaimedPrefix } from '../../../cluster/secrets/claim-prefix.js';
import { offsiteFailure, readS3Credentials, readS3Destination } from '../../../cluster/secrets/s3-access.js';
import { findOutdatedState } from '../../../cluster/state-copies/find-newer.js';
import { appendAuditEntry } from '../../../store/audit/audit.js';
import {
  type BackupKey,
  destinationDigest,
  noDestination,
  readBackupKey,
  saveBackupKey,
} from '../../../store/state/backup-key.js';
import { updateLocalReceipt } from '../../../store/state/local-receipt.js';
import {
  findMovableRecoveryFile,
  findRecoveryFile,
  isDefaultRecoveryPath,
  newRecoveryFilePath,
} from '../../../store/state/recovery-file-path.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import { enableAgentCopies } from '../../../store/state/state-versions.js';
import { refuseOtherCluster } from '../../../store/topology/other-cluster.js';
import { addRecoveryDestination, readRecoveryFile, writeRecoveryFile } from '../bucket/recovery-file.js';
import { mergeBeforeKeyRotation, saveUnderNewKey } from './discard-copies.js';

export interface BackupInitRequest {
  /** Defaults to the existing file while that is in place, and otherwise to a new one. */
  readonly recoveryFile?: string | undefined;
  /** A topology file that supplies the destination before it is applied. */
  readonly file?: string | undefined;
  readonly rotate?: boolean;
}

export interface BackupInitResult {
  readonly cluster: Cluster;
  /** `updated` means that the destination was added to the recovery file. */
  readonly outcome: 'created' | 'rotated' | 'updated' | 'unchanged';
  readonly recoveryFile: string;
  readonly recipient: string;
  readonly hasBucket: boolean;
  /** After a rotation: the file that keeps another directory's changes, which this one lacks. */
  readonly unmerged?: string | undefined;
}

export async function initBackup(
  context: CommandContext,
  request: BackupInitRequest,
): Promise<BackupInitResult> {
  const { stateDir } = context;
  const { file, rotate = false } = request;
  const cluster = await openCluster(stateDir);
  const { state } = cluster;
  const { topology } = file === undefined ? cluster : readEditedTopology(file, stateDir);
  if (file !== undefined) refuseOtherCluster(cluster.topology, topology, file);
  const settings = topology.snapshots?.s3;
  const hasBucket = settings !== undefined;
  return state.whileLocked('coordinator backup init', async () => {
    const existing = await readBackupKey(state);
    const outdated = rotate ? undefined : await findOutdatedState(state);
    if (outdated !== undefined) throw outdated;
    const newer = rotate && existing !== undefined ? await mergeBeforeKeyRotation(cluster) : [];
    const recoveryFile =
      request.recoveryFile ??
      (rotate ? undefined : await findRecoveryFile(state)) ??
      newRecoveryFilePath(cluster.topology.name);
    const wasMoved = !rotate && (await moveDefaultRecoveryFile(state, recoveryFile));
    const { recipient, outcome } =
      existing === undefined || rotate
        ? await createKey(context, cluster, settings, recoveryFile, existing)
        : await reuseKey(context, cluster, settings, recoveryFile, existing);
    // The operator may have disabled the copies, and neither a rotation nor a new bucket is a change of mind.
    const enabledCopies = outcome === 'unchanged' && (await enableAgentCopies(state));
    if (outcome !== 'unchanged' || enabledCopies)
      await appendAuditEntry(state, { action: 'backup init', outcome: 'ok', detail: { recipient, rotate } });
    const unmerged = await saveUnderNewKey(cluster, newer);
    return { cluster, outcome: wasMoved ? 'created' : outcome, recoveryFile, recipient, hasBucket, unmerged };
  });
}

/** An operator who names a new file wants the key there, although the cluster's creation has already written one. */
async function moveDefaultRecoveryFile(state: StateDir, requested: string): Promise<boolean> {
  const previous = await findMovableRecoveryFile(state, requested);
  if (previous === undefined) return false;
  await writeRecoveryFile(requested, await readRecoveryFile(previous), state.path);
  await localDisk.files.remove(previous);
  await updateLocalReceipt(state, { recoveryFile: resolve(requested) });
  return true;
}

type KeyOutcome = Pick<BackupInitResult, 'outcome' | 'recipient'>;

async function createKey(
  { stateDir, progress }: CommandContext,
  { state, topology }: Cluster,
  settings: S3Settings | undefined,
  recoveryFile: string,
  previous: BackupKey | undefined,
): Promise<KeyOutcome> {
  // A recovery file that names a mistyped destination, or the prefix of another cluster, would be useless.
  const destination =
    settings &&
    (await progress.phase('Test the destination', () =>
      testBackupDestination(settings, topology.name, state),
    ));
  const { generateAgeIdentity } = await import('@etcd-agent/offsite');
  const { identity, recipient } = await generateAgeIdentity();
  const passphrase = randomBytes(24).toString('base64url');
  const recovery = { identity, recipient, passphrase, cluster: topology.name, destination };
  await writeRecoveryFile(recoveryFile, recovery, stateDir);
  await updateLocalReceipt(state, {
    recoveryFile: resolve(recoveryFile),
    ...(previous && { rotatedTo: recipient }),
  });
  // Once the key exists, a resumed `apply` skips this stage.
  if (previous === undefined) await enableAgentCopies(state);
  await saveBackupKey(state, {
    recipient,
    passphrase,
    createdAt: new Date().toISOString(),
    destination: settings === undefined ? noDestination : destinationDigest(settings),
  });
  return { recipient, outcome: previous === undefined ? 'created' : 'rotated' };
}

/** Throws Failure unless `recoveryFile` holds the key. Adds the bucket to a file that names none. */
async function reuseKey(
  { progress }: CommandContext,
  { state, topology }: Cluster,
  settings: S3Settings | undefined,
  recoveryFile: string,
  key: BackupKey,
): Promise<KeyOutcome> {
  const { recipient } = key;
  // A file that cannot be read may still be the right one, so its error must not advise a rotation.
  const given = existsSync(recoveryFile) ? await readRecoveryFile(recoveryFile) : undefined;
  if (given?.recipient !== recipient)
    throw new Failure({
      exit: 'refused',
      what: `${topology.name} already has a recovery file, created at ${key.createdAt}`,
      cause:
        given === undefined && isDefaultRecoveryPath(recoveryFile)
          ? 'it has been moved'
          : `${recoveryFile} is not that file`,
      next: `pass that file with --recovery-file; if it is lost: ${refusalAdvice.rotateRecoveryFile().next}`,
    });
  if (settings === undefined) return { recipient, outcome: 'unchanged' };
  if (given.destination === undefined) {
    const destination = await progress.phase('Test the destination', () =>
      testBackupDestination(settings, topology.name, state),
    );
    await addRecoveryDestination(recoveryFile, destination);
    await updateLocalReceipt(state, { recoveryFile: resolve(recoveryFile) });
  } else if (key.destination !== noDestination) return { recipient, outcome: 'unchanged' };
  await saveBackupKey(state, { ...key, destination: destinationDigest(given.destination ?? settings) });
  return { recipient, outcome: 'updated' };
}

/** Throws Failure unless the coordinator can write to the bucket. With `owner`, also claims the cluster's prefix. */
export async function testBackupDestination(
  settings: S3Settings,
  cluster: string,
  owner?: StateDir | 'newCluster',
): ReturnType<typeof readS3Destination> {
  const { Bucket, probeBucket } = await import('@etcd-agent/offsite');
  const destination = await readS3Destination(settings);
  const credentials = await readS3Credentials(settings.stateCredentialsFile ?? settings.credentialsFile);
  const bucket = new Bucket(destination, credentials, { idleMs: 10_000, attempts: 2 });
  try {
    await probeBucket(bucket, cluster, 'coordinator', stateBackupPrefix(destination, cluster));
    if (owner === 'newCluster') await refuseClaimedPrefix(bucket, cluster);
    else if (owner !== undefined) await claimBucketPrefix(owner, bucket, cluster);
  } catch (error) {
    throw offsiteFailure(error, 'cannot write to the bucket');
  }
  return destination;
}
