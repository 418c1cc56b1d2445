/** Reads the state directory of a lost cluster, or its newest backup if the directory was lost too. */

import type { S3Destination } from '@etcd-agent/offsite/formats';
import { ignoreErrors } from '@etcd-agent/platform';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { shellQuote } from '../../base/advice/shell-quote.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { leftoverStateFiles } from '../../store/state/leftovers.js';
import { refuseBackupOfOtherCluster } from '../../store/state/select-cluster.js';
import { MissingStateFailure, StateDir } from '../../store/state/state-dir.js';
import type { StateFiles } from '../../store/state/state-encryption.js';
import { readStateFiles } from '../../store/state/state-files.js';
import {
  downloadStateBackup,
  openRecoveryBucket,
  type StateBackup,
} from '../backup/bucket/download-state.js';
import { readLastRecoveryFile } from '../backup/bucket/recovery-file.js';
import type { RebuildRequest } from './request.js';

export interface LocatedCoordinatorState {
  readonly files: StateFiles;
  /** The backup and its location. Both are omitted if the state directory exists. */
  readonly backup?: StateBackup;
  readonly destination?: S3Destination;
}

export async function locateCoordinatorState(
  { stateDir, progress }: CommandContext,
  request: RebuildRequest,
): Promise<LocatedCoordinatorState> {
  // An unusable file is reported where it is needed.
  const given = await readLastRecoveryFile(request.recoveryFile).catch(ignoreErrors(Failure));
  refuseBackupOfOtherCluster(stateDir, request.recoveryFile, given?.cluster);
  try {
    return { files: await readStateFiles(await StateDir.open(stateDir)) };
  } catch (error) {
    if (!(error instanceof MissingStateFailure)) throw error;
  }
  await leftoverStateFiles(stateDir);
  if (request.credentialsFile === undefined)
    throw new Failure({
      exit: 'usage',
      what: `--credentials-file is required, because there is no coordinator state in ${stateDir}`,
      ...refusalAdvice.recoveryFileNeeded(),
    });
  const recovery = await readLastRecoveryFile(request.recoveryFile);
  const bucket = await openRecoveryBucket(recovery, request.credentialsFile);
  const backup = await progress.phase('Download and decrypt the state', () =>
    downloadStateBackup(bucket, recovery, 's3:latest', (name) => importCommand(name, request)),
  );
  return { files: backup.files, backup, destination: bucket.destination };
}

/** A refusal may suggest a command that needs the state directory, which does not exist yet. */
export function withStateImportAdvice(error: unknown, request: RebuildRequest): unknown {
  if (!(error instanceof Failure) || error.parts.exit === 'interrupted') return error;
  const advice = `other commands need the state directory first: ${importCommand('s3:latest', request)}`;
  return new Failure(
    { ...error.parts, next: [error.parts.next ?? [], advice].flat().join('\n') },
    { cause: error },
  );
}

function importCommand(name: string, { recoveryFile, credentialsFile = 'FILE' }: RebuildRequest): string {
  return `${coordinator()} state import ${shellQuote(name)} --recovery-file ${shellQuote(recoveryFile)} --credentials-file ${shellQuote(credentialsFile)}`;
}
