/** Identifies the content of a state. This module has no side effects, so that plans can use it. */
import { createHash } from 'node:crypto';
import type { StateFiles } from './state-encryption.js';

export const stateVersionsFile = 'state-versions.json';
export const backupKeyFile = 'backup-key.json';

/** The lists that only grow, so that the changes of two state directories can be merged. */
export const certificateListFiles = {
  issued: 'ca/issued.json',
  monitors: 'ca/monitors.json',
  ledger: 'ca/ledger.json',
} as const;

/** Matches the record of an application's etcd user. A merge takes the later one. */
export const userFilePattern = /^admin\/user-(.+)\.json$/;

/** Each directory keeps its own, so a refused command or a saved snapshot does not count as a change. */
export const localLogFiles: readonly string[] = ['audit.jsonl', 'snapshots.json'];

/** Earlier releases compute the same value. The history contains the digest, so only its presence counts. */
export function stateDigest(files: StateFiles): string {
  const entries = Object.entries(files)
    .filter(([path]) => !localLogFiles.includes(path))
    .map(([path, text]) => [path, path === stateVersionsFile ? '' : text] as const)
    .sort(([a], [b]) => (a < b ? -1 : 1));
  return createHash('sha256').update(JSON.stringify(entries)).digest('hex');
}

/** Covers the files that depend on each other, and that a merge therefore takes from one side as a whole. */
export function configurationDigest(files: StateFiles): string {
  const mergeable: readonly string[] = [...Object.values(certificateListFiles), backupKeyFile];
  const isMergeable = (path: string): boolean => mergeable.includes(path) || userFilePattern.test(path);
  return stateDigest(Object.fromEntries(Object.entries(files).filter(([path]) => !isMergeable(path))));
}

/**
 * A placeholder for the digest of the member specs. It never matches a real digest, so the next cluster change sends
 * new specs to the agents and `state refresh` does not consider the cluster record up to date.
 */
export const unknownSpecDigest = '0'.repeat(64);
