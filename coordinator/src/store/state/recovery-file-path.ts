/** Chooses and finds the path of the recovery file. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { FileError, ignoreErrors } from '@etcd-agent/platform';
import { localDisk } from '../../base/local-disk.js';
import { readBackupKey } from './backup-key.js';
import { readLocalReceipt } from './local-receipt.js';
import { defaultStateDir, type StateDir } from './state-dir.js';
import { userStateDir } from './state-owner.js';

/** It does not depend on `--state`, which may name a directory in a Git checkout. */
function defaultRecoveryDir(): string {
  const { XDG_STATE_HOME: stateHome } = process.env;
  return `${stateHome ? userStateDir(stateHome) : defaultStateDir()}-recovery`;
}

/** An existing file may be the only key to an earlier cluster's backups, so its name is skipped. */
export function newRecoveryFilePath(cluster: string): string {
  for (let number = 1; ; number += 1) {
    const path = join(defaultRecoveryDir(), `${cluster}${number === 1 ? '' : `.${number}`}.recovery`);
    if (!existsSync(path)) return path;
  }
}

export function isDefaultRecoveryPath(file: string): boolean {
  return dirname(file).endsWith('/etcd-coordinator-recovery');
}

/** Returns the path of the current key's recovery file while that is still where it was written. */
export async function findRecoveryFile(state: StateDir): Promise<string | undefined> {
  const [{ recoveryFile }, key] = await Promise.all([readLocalReceipt(state), readBackupKey(state)]);
  if (recoveryFile === undefined || key === undefined) return undefined;
  const { files } = localDisk;
  if ((await files.stat(recoveryFile)).kind !== 'file') return undefined;
  // Another cluster's file may have taken the path.
  const text = await files.readText(recoveryFile).catch(ignoreErrors(FileError));
  return text?.includes(key.recipient) ? recoveryFile : undefined;
}

/** Returns the recovery file that a command has written to a default path, if `requested` can take its place. */
export async function findMovableRecoveryFile(
  state: StateDir,
  requested: string,
): Promise<string | undefined> {
  const found = existsSync(requested) ? undefined : await findRecoveryFile(state);
  return found !== undefined && isDefaultRecoveryPath(found) ? found : undefined;
}
