/**
 * Remembers the topology file of the last `apply`, for the advice of later commands. The path is specific to this host, so
 * it is not exported. It is only a hint, so an I/O error must never fail a command.
 */
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { StateDir } from './state-dir.js';

const name = 'converge-file';

export function readAppliedFile(stateDir: string): string | undefined {
  try {
    return readFileSync(join(stateDir, name), 'utf8') || undefined;
  } catch {
    return undefined;
  }
}

/** Advice also names the stored topology, which the operator must not edit. */
export async function rememberAppliedFile(stateDir: string, file: string): Promise<void> {
  if ([readAppliedFile(stateDir), join(stateDir, 'cluster.yaml')].includes(resolve(file))) return;
  await StateDir.openWithoutLock(stateDir)
    .then((state) => state.write(resolve(file), name))
    .catch(() => {});
}
