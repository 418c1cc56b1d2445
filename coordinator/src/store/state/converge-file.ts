/**
 * Remembers the topology file of the last `apply --converge`, for the advice of later commands. The path is specific
 * to this host, so it is not exported. It is only a hint, so an I/O error must never fail a command.
 */
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { localDisk } from '../../base/local-disk.js';
import { StateDir } from './state-dir.js';

const name = 'converge-file';

export function readConvergeFile(stateDir: string): string | undefined {
  try {
    return readFileSync(join(stateDir, name), 'utf8') || undefined;
  } catch {
    return undefined;
  }
}

export async function rememberConvergeFile(stateDir: string, file: string): Promise<void> {
  if (readConvergeFile(stateDir) === resolve(file)) return;
  await StateDir.openWithoutLock(stateDir)
    .then((state) => state.write(resolve(file), name))
    .catch(() => {});
}

export async function forgetConvergeFile(stateDir: string): Promise<void> {
  await localDisk.rm(join(stateDir, name), { force: true }).catch(() => {});
}
