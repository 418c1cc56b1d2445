/** Reads and writes the recovery file, which holds the private key and the passphrase of all backups. */

import { existsSync } from 'node:fs';
import { access, constants, lstat, open, realpath, rm } from 'node:fs/promises';
import { dirname, resolve, sep } from 'node:path';
import {
  destinationLines,
  formatRecoveryFile,
  lastRecoveryText,
  parseRecoveryFile,
  type RecoveryFile,
  type S3Destination,
} from '@etcd-agent/offsite/formats';
import { missingAsUndefined } from '@etcd-agent/platform';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { Failure } from '../../../base/failure.js';
import { readInputText } from '../../../base/input-file.js';
import { localDisk } from '../../../base/local-disk.js';
import { isDefaultRecoveryPath } from '../../../store/state/recovery-file-path.js';

export function readRecoveryFile(file: string): Promise<RecoveryFile> {
  return readRecovery(file, (text) => text);
}

/** Also accepts several concatenated recovery files, which a restore needs soon after a key rotation. */
export function readLastRecoveryFile(file: string): Promise<RecoveryFile> {
  return readRecovery(file, lastRecoveryText);
}

async function readRecovery(file: string, select: (text: string) => string): Promise<RecoveryFile> {
  try {
    const text = await readInputText(
      file,
      (why) => new Error(`cannot read the recovery file ${file} (${why})`),
    );
    return parseRecoveryFile(select(text), file);
  } catch (error) {
    const what = (error as Error).message;
    throw new Failure({ exit: 'usage', what, ...refusalAdvice.recoveryFileNeeded() }, { cause: error });
  }
}

/** Returns what the operator must know about a new or changed recovery file. The last line says what to do. */
export function recoveryFileNotes(file: string, hasBucket: boolean): string[] {
  const move = `Move ${file} off this host, for example to a password manager`;
  if (!hasBucket)
    return [
      'Each agent keeps an encrypted copy of the state. Anyone who has the recovery file and root on a node has the CA keys.',
      `${move}. You need it if this host is lost.`,
    ];
  return [
    "The recovery file decrypts all data and the CA keys in the bucket, and any agent's copy of the state.",
    `${move}, with S3 credentials that can read the bucket. The backups cannot be restored without it.`,
  ];
}

/** Replaces the file atomically, and keeps everything that it contains. */
export async function addRecoveryDestination(file: string, destination: S3Destination): Promise<void> {
  try {
    const path = await realpath(file);
    if (!(await lstat(path)).isFile()) throw Object.assign(new Error(), { code: 'not a regular file' });
    const previous = await readInputText(path, (why) => new Error(why));
    const text = [previous.trimEnd(), ...destinationLines(destination), ''].join('\n');
    await localDisk.files.writeAtomic(path, text, { mode: 0o600 });
  } catch (error) {
    throw cannotWrite(file, error as NodeJS.ErrnoException);
  }
}

/** Throws Failure if a recovery file cannot or must not be created at this path. The state directory need not exist. */
export async function checkNewRecoveryFile(file: string, stateDir: string): Promise<void> {
  const next = 'choose another path with --recovery-file FILE';
  // Either path may not exist yet. The checks below report an inaccessible directory.
  const real = async (path: string) => `${await realpath(path).catch(() => resolve(path))}${sep}`;
  if ((await real(dirname(file))).startsWith(await real(stateDir)))
    throw new Failure({
      exit: 'usage',
      what: `${file} is inside the state directory`,
      cause: 'the file must survive the loss of the state directory',
      next,
    });
  const existing = await lstat(resolve(file))
    .catch(missingAsUndefined)
    .catch((error) => Promise.reject(cannotWrite(file, error)));
  if (existing !== undefined)
    throw new Failure({
      exit: 'refused',
      what: `${file} already exists`,
      cause: 'it may hold the only key to existing backups, so it is never overwritten',
      next,
    });
  let directory = dirname(file);
  // A default directory is created with the file.
  while (isDefaultRecoveryPath(file) && !existsSync(directory)) directory = dirname(directory);
  await access(directory, constants.W_OK).catch((error) =>
    Promise.reject(new Failure({ ...cannotWrite(file, error).parts, next }, { cause: error })),
  );
}

/** Creates the file with mode 0600, makes it durable and reads it back. Never overwrites a file. */
export async function writeRecoveryFile(
  file: string,
  recovery: RecoveryFile,
  stateDir: string,
): Promise<void> {
  const text = formatRecoveryFile(recovery);
  await checkNewRecoveryFile(file, stateDir);
  if (isDefaultRecoveryPath(file)) await localDisk.files.makeDirectory(dirname(file), { mode: 0o700 });
  await createDurably(file, text).catch((error) => Promise.reject(cannotWrite(file, error)));
  if (formatRecoveryFile(await readRecoveryFile(file)) !== text)
    throw new Failure({ exit: 'failed', what: `${file} does not contain what was written to it` });
}

function cannotWrite(file: string, error: NodeJS.ErrnoException): Failure {
  return new Failure({ exit: 'failed', what: `cannot write ${file} (${error.code})` }, { cause: error });
}

async function createDurably(file: string, text: string): Promise<void> {
  const handle = await open(file, 'wx', 0o600);
  try {
    await handle.writeFile(text);
    await handle.sync();
  } catch (error) {
    await rm(file, { force: true });
    throw error;
  } finally {
    await handle.close();
  }
  const parent = await open(dirname(file), 'r');
  await parent.sync().finally(() => parent.close());
}
