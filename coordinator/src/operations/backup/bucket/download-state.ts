/**
 * Finds and authenticates a state backup. The passphrase proves that the coordinator wrote the object, and the sealed
 * export time proves that the object has its original name.
 */
import type { Bucket } from '@etcd-agent/offsite';
import {
  describeDestination,
  isOffsiteError,
  parseStateBackupObjectKey,
  type RecoveryFile,
  stateBackupPrefix,
} from '@etcd-agent/offsite/formats';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { Remedy } from '../../../base/failure.js';
import { Failure } from '../../../base/failure.js';
import { offsiteFailure, readS3Credentials } from '../../../cluster/secrets/s3-access.js';
import { checkStateFiles } from '../../../cluster/state-check/check-state.js';
import { describeDamage, isEssential } from '../../../store/state/damaged-file.js';
import { decryptStateFiles, type StateFiles } from '../../../store/state/state-encryption.js';

export interface StateBackup {
  /** As `state import` accepts it: `s3:NAME`. */
  readonly name: string;
  readonly at: string;
  readonly files: StateFiles;
}

export interface Listed extends Omit<StateBackup, 'files'> {
  readonly key: string;
}

export const backupBytesMax = 256 * 1024 ** 2;
/** Limits the search for an intact backup, because each attempt derives a key for half a second. */
const attemptsMax = 20;

/** Opens the bucket that the recovery file names. */
export async function openRecoveryBucket(
  { destination }: RecoveryFile,
  credentialsFile: string,
): Promise<Bucket> {
  if (destination === undefined)
    throw new Failure({
      exit: 'usage',
      what: 'the recovery file names no S3 destination',
      cause: 'it was written before the topology had a bucket',
      next: `${refusalAdvice.addDestinationToRecoveryFile().next}\nwithout a state directory, append the lines "# endpoint: URL", "# bucket: NAME", "# prefix: PREFIX", "# region: REGION" and "# addressing: path" to the file`,
    });
  const { Bucket } = await import('@etcd-agent/offsite');
  return new Bucket(destination, await readS3Credentials(credentialsFile), { attempts: 2 });
}

/**
 * Never substitutes an earlier backup for an unusable one. Instead, the Failure suggests `importCommand` with the name
 * of the newest intact backup.
 */
export async function downloadStateBackup(
  bucket: Bucket,
  recovery: RecoveryFile,
  name: string,
  importCommand: (name: string) => string,
): Promise<StateBackup> {
  try {
    const listed = await listBackups(bucket, recovery.cluster);
    const index = name === 's3:latest' ? 0 : listed.findIndex((each) => each.name === name);
    const requested = listed[index];
    if (requested === undefined)
      throw new Failure({
        exit: 'failed',
        what: `there is no state backup ${name} of ${recovery.cluster} in ${describeDestination(bucket.destination)}`,
        ...(listed[0] === undefined
          ? {
              cause: 'no state was uploaded, or the destination changed after the recovery file was written',
              next: `use the newest recovery file; if the state directory still exists: ${coordinator()} backup state`,
            }
          : { next: importCommand(listed[0].name) }),
      });
    const files = await open(bucket, recovery, requested);
    const damaged =
      files instanceof Failure || name !== 's3:latest' ? undefined : await findOldFormatDamage(files);
    if (!(files instanceof Failure) && damaged === undefined)
      return { name: requested.name, at: requested.at, files };
    const earlier = await firstIntact(bucket, recovery, listed.slice(index + 1, index + 1 + attemptsMax));
    const command = earlier && importCommand(earlier.name);
    if (files instanceof Failure)
      throw new Failure({
        exit: 'identity',
        what: files.parts.what,
        ...earlierStateBackupAdvice({ command }),
      });
    throw new Failure({
      exit: 'identity',
      what: `in the state backup ${requested.name}, ${damaged}`,
      cause: 'the file was already damaged when the backup was uploaded',
      next: [
        ...(command === undefined ? [] : [`${command}   # an earlier backup, which may lack later changes`]),
        `${importCommand(requested.name)}   # this backup, with the damaged file`,
      ].join('\n'),
    });
  } catch (error) {
    throw isOffsiteError(error) ? offsiteFailure(error, 'cannot read the state backup') : error;
  }
}

/** Returns the backups, newest first. */
export async function listBackups(bucket: Bucket, cluster: string): Promise<Listed[]> {
  const prefix = stateBackupPrefix(bucket.destination, cluster);
  return (await bucket.list(prefix))
    .flatMap(({ key }) => {
      const at = parseStateBackupObjectKey(key);
      return at === undefined ? [] : [{ key, at, name: `s3:${key.slice(prefix.length)}` }];
    })
    .sort((a, b) => b.at.localeCompare(a.at));
}

async function firstIntact(bucket: Bucket, recovery: RecoveryFile, candidates: readonly Listed[]) {
  for (const each of candidates) {
    const files = await open(bucket, recovery, each);
    if (!(files instanceof Failure) && (await findOldFormatDamage(files)) === undefined) return each;
  }
  return undefined;
}

/** Before format 12, the coordinator uploaded the state without checking it. */
async function findOldFormatDamage(files: StateFiles): Promise<string | undefined> {
  const damaged = (await checkStateFiles(files)).find(isEssential);
  return damaged && describeDamage('', damaged);
}

async function open(
  bucket: Bucket,
  { passphrase }: RecoveryFile,
  { key, name, at }: Listed,
): Promise<StateFiles | Failure> {
  try {
    return await decryptStateFiles(
      (await bucket.get(key, backupBytesMax)).toString('utf8'),
      passphrase,
      name,
      at,
    );
  } catch (error) {
    if (error instanceof Failure) return error;
    if (isOffsiteError(error) && error.kind === 'damagedObject')
      return new Failure({ exit: 'identity', what: error.message });
    throw error;
  }
}

function earlierStateBackupAdvice({ command }: { command: string | undefined }): Remedy {
  return {
    cause: 'the object was damaged or altered, or belongs to another recovery file',
    next: [
      'if a newer recovery file exists, use that one',
      command === undefined
        ? 'otherwise, import an earlier object under state/ in the bucket as s3:NAME'
        : `${command}   # an earlier backup, which may lack later changes`,
    ].join('\n'),
  };
}
