/** Selects the files of the state directory that exports and backups contain. */
import { dirname } from 'node:path';
import { auditFile } from './audit-files.js';
import { localLogFiles, stateVersionsFile } from './state-digest.js';
import type { StateDir } from './state-dir.js';
import type { StateFiles } from './state-encryption.js';

const topLevel =
  /^(cluster\.yaml|audit\.jsonl|(snapshots|bootstrap.*|before-adoption|backup-key|s3-owner|state-versions)\.json)$/;
const folders = ['ca', 'admin', 'link', 'nodes', 'tokens', 'cfssl', 'releases'] as const;

/** The result is consistent only while the caller holds the state lock. */
export async function readStateFiles(state: StateDir): Promise<StateFiles> {
  const files: Record<string, string> = {};
  for (const path of await stateFilePaths(state)) {
    const text = await (path === auditFile ? state.auditText('recent') : state.text(path));
    if (text !== undefined) files[path] = text;
  }
  return files;
}

/** Skips the logs, which are large and do not affect the digest. */
export async function readDigestedFiles(state: StateDir): Promise<StateFiles> {
  const files: Record<string, string> = {};
  for (const path of await stateFilePaths(state)) {
    const text = localLogFiles.includes(path) ? undefined : await state.text(path);
    if (text !== undefined) files[path] = text;
  }
  return files;
}

/** Drops the logs of a copy, and any file that an export would not contain. */
export function onlyStateFiles(files: StateFiles): StateFiles {
  const isKept = (path: string) =>
    !localLogFiles.includes(path) &&
    (topLevel.test(path) || folders.some((folder) => path.startsWith(`${folder}/`)));
  return Object.fromEntries(Object.entries(files).filter(([path]) => isKept(path)));
}

export async function stateFilePaths(state: StateDir): Promise<string[]> {
  const paths = (await state.names()).filter((name) => topLevel.test(name));
  // Dotfiles are the temporary files of interrupted writes.
  for (const folder of folders)
    for (const name of await state.names(folder)) if (!name.startsWith('.')) paths.push(`${folder}/${name}`);
  return paths.filter((path) => !path.endsWith('.damaged')).sort();
}

/** Writes imported files. The topology goes last, because its presence marks the state directory as complete. */
export async function writeStateFiles(state: StateDir, files: StateFiles): Promise<void> {
  const { 'cluster.yaml': topology, ...others } = files;
  for (const [path, text] of Object.entries(others)) {
    if (path.includes('/')) await state.makeDirectory(path.split('/')[0]!);
    await state.write(text, path);
  }
  if (topology !== undefined) await state.write(topology, 'cluster.yaml');
}

/**
 * Changes the files from `before` to `after` atomically, and returns the new directory that keeps the replaced ones,
 * if any. The caller must hold the state lock.
 */
export async function replaceStateFiles(
  state: StateDir,
  before: StateFiles,
  after: StateFiles,
): Promise<string | undefined> {
  const changed = Object.keys({ ...before, ...after }).filter((path) => before[path] !== after[path]);
  const replaced = changed.filter((path) => path in before);
  const isWorthKeeping = replaced.some((path) => path !== stateVersionsFile);
  const kept = `before-refresh-${new Date().toISOString().replace(/[:.]/g, '')}`;
  for (const path of isWorthKeeping ? replaced : []) {
    await state.makeDirectory(kept);
    await state.makeDirectory(kept, dirname(path));
    await state.write(before[path]!, kept, path);
  }
  const draft = state.draft();
  for (const path of changed) {
    const text = after[path];
    if (path.includes('/')) await state.makeDirectory(dirname(path));
    await (text === undefined ? draft.remove(path) : draft.write(text, path));
  }
  await draft.commit();
  return isWorthKeeping ? state.file(kept) : undefined;
}
