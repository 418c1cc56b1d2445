/** Reads the state directory of a lost cluster, or its newest backup if the directory was lost too. */
import type { Destination } from '@etcd-agent/offsite/formats';
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import { shellWord } from '../../base/advice/shell-word.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { leftoversIn } from '../../store/state/leftovers.js';
import type { StateFiles } from '../../store/state/sealed.js';
import { MissingState, StateDir } from '../../store/state/state-dir.js';
import { readStateFiles } from '../../store/state/state-files.js';
import { downloadState, recoveryBucket, type StateBackup } from '../backup/bucket/download-state.js';
import { readLastRecovery } from '../backup/bucket/recovery-file.js';
import type { RebuildRequest } from './request.js';

export interface FoundState {
  readonly files: StateFiles;
  /** The backup and its location. Both are omitted if the state directory exists. */
  readonly backup?: StateBackup;
  readonly destination?: Destination;
}

export async function findState(
  { stateDir, progress }: CommandContext,
  request: RebuildRequest,
): Promise<FoundState> {
  try {
    return { files: await readStateFiles(await StateDir.open(stateDir)) };
  } catch (error) {
    if (!(error instanceof MissingState)) throw error;
  }
  await leftoversIn(stateDir);
  if (request.credentialsFile === undefined)
    throw new Failure({
      exit: 'usage',
      what: `--credentials-file is required, because there is no coordinator state in ${stateDir}`,
      ...refusals.recoveryFileNeeded(),
    });
  const recovery = await readLastRecovery(request.recoveryFile);
  const bucket = await recoveryBucket(recovery, request.credentialsFile);
  const backup = await progress.phase('Download and decrypt the state', () =>
    downloadState(bucket, recovery, 's3:latest', (name) => importCommand(name, request)),
  );
  return { files: backup.files, backup, destination: bucket.destination };
}

/** A refusal may suggest a command that needs the state directory, which does not exist yet. */
export function withImportAdvice(error: unknown, request: RebuildRequest): unknown {
  if (!(error instanceof Failure) || error.parts.exit === 'interrupted') return error;
  const advice = `other commands need the state directory first: ${importCommand('s3:latest', request)}`;
  return new Failure(
    { ...error.parts, next: [error.parts.next ?? [], advice].flat().join('\n') },
    { cause: error },
  );
}

function importCommand(name: string, { recoveryFile, credentialsFile = 'FILE' }: RebuildRequest): string {
  return `${coordinator()} state import ${shellWord(name)} --recovery-file ${shellWord(recoveryFile)} --credentials-file ${shellWord(credentialsFile)}`;
}
