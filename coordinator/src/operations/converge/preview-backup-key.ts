/** Validates the `backup-key` stage before any stage runs. Works without a state directory. */

import { existsSync } from 'node:fs';
import type { CommandContext } from '../../base/context.js';
import { readS3Credentials } from '../../cluster/secrets/s3-access.js';
import { type BackupKey, noDestination, readBackupKey } from '../../store/state/backup-key.js';
import {
  findMovableRecoveryFile,
  findRecoveryFile,
  newRecoveryFilePath,
} from '../../store/state/recovery-file-path.js';
import type { StateDir } from '../../store/state/state-dir.js';
import type { Topology } from '../../store/topology/read.js';
import { checkNewRecoveryFile, readRecoveryFile } from '../backup/bucket/recovery-file.js';
import { testBackupDestination } from '../backup/state/init-backup.js';
import type { StoredCluster } from './inspect-hosts.js';
import type { ConvergeRequest } from './request.js';

/** Returns the recovery file to write or update, or undefined if the stage has nothing to do. */
export async function previewBackupKey(
  { stateDir, progress }: CommandContext,
  { recoveryFile: requested, reading: { topology } }: ConvergeRequest,
  stored: StoredCluster | undefined,
): Promise<string | undefined> {
  const s3 = topology.snapshots?.s3;
  const key = stored && (await readBackupKey(stored.cluster.state));
  const recoveryFile =
    stored === undefined || key === undefined
      ? (requested ?? (needsKey(stored, topology) ? newRecoveryFilePath(topology.name) : undefined))
      : await findFileToUpdate(stored.cluster.state, key, requested, s3 !== undefined);
  if (recoveryFile === undefined) return undefined;
  if (key === undefined || !existsSync(recoveryFile)) await checkNewRecoveryFile(recoveryFile, stateDir);
  if (s3 === undefined) return recoveryFile;
  await readS3Credentials(s3.credentialsFile);
  await progress.phase('Test the destination', () =>
    testBackupDestination(s3, topology.name, stored === undefined ? 'newCluster' : undefined),
  );
  return recoveryFile;
}

/** A running cluster needs one only for its first bucket. A lost key must not block unrelated changes. */
function needsKey(stored: StoredCluster | undefined, { snapshots }: Topology): boolean {
  if (stored?.record?.completedAt === undefined) return true;
  return snapshots?.s3?.recipients.length === 0 && stored.cluster.topology.snapshots?.s3 === undefined;
}

/** The operator has usually moved the file away. The state backup then reports that it needs an update. */
async function findFileToUpdate(
  state: StateDir,
  key: BackupKey,
  requested: string | undefined,
  hasBucket: boolean,
): Promise<string | undefined> {
  if (requested !== undefined && (await findMovableRecoveryFile(state, requested))) return requested;
  if (!hasBucket || key.destination !== noDestination) return undefined;
  if (requested === undefined) return findRecoveryFile(state);
  return existsSync(requested) && (await readRecoveryFile(requested)).recipient === key.recipient
    ? requested
    : undefined;
}
