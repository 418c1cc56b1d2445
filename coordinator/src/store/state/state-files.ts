/** Selects the files of the state directory that exports and backups contain. */
import { auditFile } from './audit-files.js';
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
