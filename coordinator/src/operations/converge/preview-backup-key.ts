/** Validates the `backup-key` stage before any stage runs. Works without a state directory. */
import { ignoreErrors } from '@etcd-agent/platform';
import { rerunCommand } from '../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { readS3Credentials } from '../../cluster/secrets/s3-access.js';
import { type BackupKey, noDestination, readBackupKey } from '../../store/state/backup-key.js';
import { checkNewRecoveryFile, readRecoveryFile } from '../backup/bucket/recovery-file.js';
import { testBackupDestination } from '../backup/state/init-backup.js';
import type { StoredCluster } from './inspect-hosts.js';
import type { ConvergeRequest } from './request.js';

/** Returns the recovery file to write or update, or undefined if the stage has nothing to do. */
export async function previewBackupKey(
  { stateDir, progress }: CommandContext,
  { recoveryFile, reading: { topology } }: ConvergeRequest,
  stored: StoredCluster | undefined,
): Promise<string | undefined> {
  const key = stored && (await readBackupKey(stored.cluster.state));
  const s3 = topology.snapshots?.s3;
  if (key !== undefined && (s3 === undefined || !(await lacksBucket(key, recoveryFile)))) return undefined;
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
  if (key === undefined) await checkNewRecoveryFile(recoveryFile, stateDir);
  if (s3 === undefined) return recoveryFile;
  await readS3Credentials(s3.credentialsFile);
  await progress.phase('Test the destination', () =>
    testBackupDestination(s3, topology.name, stored === undefined ? 'newCluster' : undefined),
  );
  return recoveryFile;
}

/** The operator has usually moved the file away. The state backup then reports that it needs an update. */
async function lacksBucket(key: BackupKey, recoveryFile: string | undefined): Promise<boolean> {
  if (key.destination !== noDestination || recoveryFile === undefined) return false;
  const given = await readRecoveryFile(recoveryFile).catch(ignoreErrors(Failure));
  return given?.recipient === key.recipient;
}
