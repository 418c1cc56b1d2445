/**
 * Finds damaged files in a state directory, an export or a backup. Most commands read only a few files, so damage to the
 * others would otherwise go unnoticed until the last good backup is gone.
 */

import { relative } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { FileError } from '@etcd-agent/platform';
import { warning } from '../../base/advice/warning.js';
import { Failure } from '../../base/failure.js';
import { auditFile } from '../../store/state/audit-files.js';
import { type DamagedFile, DamagedStateFailure } from '../../store/state/damaged-file.js';
import { MemoryStateDir } from '../../store/state/memory-state.js';
import { commitFile, parseJson, type StateDir } from '../../store/state/state-dir.js';
import type { StateFiles } from '../../store/state/state-encryption.js';
import { readStateFiles, stateFilePaths } from '../../store/state/state-files.js';
import { parseStoredTopology } from '../record/open-cluster.js';
import { checkCredentials, optionalKeyFiles } from './check-credentials.js';
import { checkRecords } from './check-records.js';

export async function checkStateFiles(files: StateFiles): Promise<DamagedFile[]> {
  return [...(await checkTopology(files)), ...checkCredentials(files), ...checkRecords(files)];
}

/** Needs no lock. Reports nothing while another command replaces files, because they may not match each other yet. */
export async function checkStateDir(state: StateDir): Promise<DamagedFile[]> {
  try {
    const files = await readWithoutAuditLog(state);
    const damaged = await checkStateFiles(files);
    if (damaged.length === 0 || (await state.text(commitFile)) !== undefined) return [];
    return isDeepStrictEqual(files, await readWithoutAuditLog(state)) ? damaged : [];
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    // An operator may have restricted a file that this command does not need.
    if (error.code === 'EACCES') return [];
    return [{ path: relative(state.path, error.path), why: `it cannot be read (${error.code})` }];
  }
}

/** Reads the files for an export or a backup. Throws Failure if one is damaged. The caller must hold the state lock. */
export async function readIntactStateFiles(state: StateDir): Promise<StateFiles> {
  const files = await readStateFiles(state);
  const damaged = await checkStateFiles(files);
  if (damaged.length > 0) throw new DamagedStateFailure(state.path, damaged);
  return files;
}

/** A CA key that was deleted by mistake looks like one that is kept offline, so a backup without it only warns. */
export function absentKeyWarnings(paths: readonly string[]): string[] {
  return optionalKeyFiles
    .filter((path) => !paths.includes(path))
    .map((path) =>
      warning('existing', `${path} is not included; keep another copy, because renewals need it`),
    );
}

async function readWithoutAuditLog(state: StateDir): Promise<StateFiles> {
  const files: Record<string, string> = {};
  const survivors = (await state.names('survivors')).flatMap((id) => [
    `survivors/${id}/pending.json`,
    `survivors/${id}/grade.json`,
  ]);
  for (const path of [...(await stateFilePaths(state)), 'migration.json', ...survivors]) {
    const text = path === auditFile ? undefined : await state.text(path);
    if (text !== undefined) files[path] = text;
  }
  return files;
}

async function checkTopology(files: StateFiles): Promise<DamagedFile[]> {
  try {
    await parseStoredTopology(new MemoryStateDir('', files), files['cluster.yaml'] ?? '');
    return [];
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    const referenced = Object.entries(files)
      .filter(([path, text]) => path.startsWith('cfssl/') && parseJson(text) === undefined)
      .map(([path]) => ({ path, why: 'it is not JSON' }));
    return referenced.length > 0 ? referenced : [{ path: 'cluster.yaml', why: 'it is not a valid topology' }];
  }
}
