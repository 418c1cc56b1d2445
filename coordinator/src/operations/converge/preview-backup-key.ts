/** Validates the `backup-key` stage before any stage runs. Works without a state directory. */
import { rerunCommand } from '../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { readS3Credentials } from '../../cluster/secrets/s3-access.js';
import { readBackupKey } from '../../store/state/backup-key.js';
import { testBackupDestination } from '../backup/bucket/init-backup.js';
import { checkNewRecoveryFile } from '../backup/bucket/recovery-file.js';
import type { StoredCluster } from './inspect-hosts.js';
import type { ConvergeRequest } from './request.js';

/** Returns the recovery file to write, or undefined if no key has to be created. */
export async function previewBackupKey(
  { stateDir, progress }: CommandContext,
  { file, recoveryFile, reading: { topology } }: ConvergeRequest,
  stored: StoredCluster | undefined,
): Promise<string | undefined> {
  if (stored !== undefined && (await readBackupKey(stored.cluster.state)) !== undefined) return undefined;
  const s3 = topology.snapshots?.s3;
  if (recoveryFile === undefined) {
    if (s3 === undefined || s3.recipients.length > 0) return undefined;
    // A lost key must not block unrelated changes to a cluster that already uploads.
    if (stored?.record?.completedAt !== undefined && stored.cluster.topology.snapshots?.s3) return undefined;
    throw new Failure({
      exit: 'refused',
      what: 'snapshots.s3 is set, but there is no key to encrypt the snapshots to',
      next: `${rerunCommand('--recovery-file recovery.txt')}   # creates the key`,
    });
  }
  if (s3 === undefined)
    throw new Failure({
      exit: 'usage',
      what: `--recovery-file needs an S3 destination, but ${file} has none`,
      next: `add snapshots.s3 to ${file}, or omit --recovery-file`,
    });
  await checkNewRecoveryFile(recoveryFile, stateDir);
  await readS3Credentials(s3.credentialsFile);
  await progress.phase('Test the destination', () => testBackupDestination(s3, topology.name));
  return recoveryFile;
}
