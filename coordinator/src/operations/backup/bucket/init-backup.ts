/** Creates or rotates the backup key. The state refers to a key only after its recovery file is safely on disk. */

import { randomBytes } from 'node:crypto';
import { stateBackupPrefix } from '@etcd-agent/offsite/formats';
import { ignoreErrors } from '@etcd-agent/platform';
import type { S3Settings } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { readEditedTopology } from '../../../cluster/record/bootstrapped-record.js';
import { type Cluster, openCluster } from '../../../cluster/record/open-cluster.js';
import { claimBucketPrefix } from '../../../cluster/secrets/claim-prefix.js';
import { offsiteFailure, readS3Credentials, readS3Destination } from '../../../cluster/secrets/s3-access.js';
import { appendAuditEntry } from '../../../store/audit/audit.js';
import { destinationDigest, readBackupKey, saveBackupKey } from '../../../store/state/backup-key.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import type { Topology } from '../../../store/topology/read.js';
import { readRecoveryFile, writeRecoveryFile } from './recovery-file.js';

export interface BackupInitRequest {
  readonly recoveryFile: string;
  /** A topology file that supplies the destination before it is applied. */
  readonly file?: string | undefined;
  readonly rotate?: boolean;
}

export interface BackupInitResult {
  readonly cluster: Cluster;
  readonly outcome: 'created' | 'rotated' | 'unchanged';
  readonly recipient: string;
}

export async function initBackup(
  { stateDir, progress }: CommandContext,
  { recoveryFile, file, rotate = false }: BackupInitRequest,
): Promise<BackupInitResult> {
  const cluster = await openCluster(stateDir);
  const { state, topology } = cluster;
  const settings = settingsOf(file === undefined ? topology : readEditedTopology(file, stateDir).topology);
  return state.whileLocked('coordinator backup init', async () => {
    const existing = await readBackupKey(state);
    if (existing !== undefined) {
      const given = await readRecoveryFile(recoveryFile).catch(ignoreErrors(Failure));
      if (given?.recipient === existing.recipient && !rotate)
        return { cluster, outcome: 'unchanged', recipient: existing.recipient };
      if (!rotate)
        throw new Failure({
          exit: 'refused',
          what: `${topology.name} already has a recovery file, created at ${existing.createdAt}`,
          ...refusalAdvice.rotateRecoveryFile(),
        });
    }
    // A recovery file that names a mistyped destination, or the prefix of another cluster, would be useless.
    const destination = await progress.phase('Test the destination', () =>
      testBackupDestination(settings, topology.name, state),
    );
    const { generateAgeIdentity } = await import('@etcd-agent/offsite');
    const { identity, recipient } = await generateAgeIdentity();
    const passphrase = randomBytes(24).toString('base64url');
    const recovery = { identity, recipient, passphrase, cluster: topology.name, destination };
    await writeRecoveryFile(recoveryFile, recovery, stateDir);
    const createdAt = new Date().toISOString();
    await saveBackupKey(state, {
      recipient,
      passphrase,
      createdAt,
      destination: destinationDigest(settings),
    });
    await appendAuditEntry(state, { action: 'backup init', outcome: 'ok', detail: { recipient, rotate } });
    return { cluster, outcome: existing === undefined ? 'created' : 'rotated', recipient };
  });
}

/** Throws Failure unless the coordinator can write to the bucket. With `owner`, also claims the cluster's prefix. */
export async function testBackupDestination(
  settings: S3Settings,
  cluster: string,
  owner?: StateDir,
): ReturnType<typeof readS3Destination> {
  const { Bucket, probeBucket } = await import('@etcd-agent/offsite');
  const destination = await readS3Destination(settings);
  const credentials = await readS3Credentials(settings.stateCredentialsFile ?? settings.credentialsFile);
  const bucket = new Bucket(destination, credentials, { idleMs: 10_000, attempts: 2 });
  try {
    await probeBucket(bucket, cluster, 'coordinator', stateBackupPrefix(destination, cluster));
    if (owner !== undefined) await claimBucketPrefix(owner, bucket, cluster);
  } catch (error) {
    throw offsiteFailure(error, 'cannot write to the bucket');
  }
  return destination;
}

function settingsOf({ snapshots }: Topology): S3Settings {
  if (snapshots?.s3 !== undefined) return snapshots.s3;
  throw new Failure({
    exit: 'usage',
    what: 'the topology has no S3 destination',
    ...refusalAdvice.noBackupDestination(),
  });
}
