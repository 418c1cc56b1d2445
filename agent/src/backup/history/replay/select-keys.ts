/** Reduces a database to the keys that `data restore` needs, so that only those cross the link. */
import { writeSync } from 'node:fs';
import { open, rename } from 'node:fs/promises';
import {
  compactedRevision,
  decodeLatin1,
  extractKeys,
  kubernetes,
  prefixRange,
  type ReadAt,
  scanStoredChanges,
  snapshotKeys,
} from '@etcd-agent/etcd';
import { withFileReader } from '@etcd-agent/platform';
import type { KeySelection } from '@etcd-agent/protocol';

/** Bounds the memory. A larger delete is selected only by its prefix. */
const deletedKeysMax = 200_000;

/** At worst, the copy takes etcd's reserve of disk space for a moment. */
export async function keepSelectedKeys(path: string, selection: KeySelection): Promise<void> {
  await copySelectedKeys(path, `${path}.part`, selection);
  await rename(`${path}.part`, path);
}

export async function copySelectedKeys(path: string, output: string, selection: KeySelection): Promise<void> {
  const prefix = Buffer.from(selection.prefix, 'base64');
  const copy = await open(output, 'wx', 0o600);
  const writeAt = (offset: number, bytes: Uint8Array): void => {
    for (let done = 0; done < bytes.length;)
      done += writeSync(copy.fd, bytes, done, bytes.length - done, offset + done);
  };
  await withFileReader(path, async (readAt) => {
    const deleted = await deletedKeys(readAt, selection.deletedAfter);
    const objects = selection.objectsOf && (await objectKeys(readAt, prefix, selection.objectsOf));
    const sets = [deleted, objects].filter((keys) => keys !== undefined);
    const isSelected = (key: Uint8Array): boolean =>
      prefix.every((byte, at) => key[at] === byte) && sets.every((keys) => keys.has(decodeLatin1(key)));
    await extractKeys(readAt, isSelected, writeAt);
  }).finally(() => copy.close());
}

async function objectKeys(
  readAt: ReadAt,
  prefix: Uint8Array,
  target: kubernetes.CascadeTarget,
): Promise<Set<string>> {
  const objects = await kubernetes.selectObjects(target, snapshotKeys(readAt, prefixRange(prefix)), () => 0);
  return new Set(objects.map(({ key }) => key));
}

/** Includes terminating Kubernetes objects. Returns undefined if the set is unknown or too large. */
async function deletedKeys(readAt: ReadAt, after: number | undefined): Promise<Set<string> | undefined> {
  if (after === undefined || (await compactedRevision(readAt)) > after) return undefined;
  const keys = new Set<string>();
  await scanStoredChanges(readAt, Number.MAX_SAFE_INTEGER, async ({ revision, operation, key, value }) => {
    if (revision <= after) return false;
    if (operation === 'delete' || kubernetes.deletionTimestampMsOf(value) !== undefined)
      keys.add(decodeLatin1(key));
    return keys.size <= deletedKeysMax;
  });
  return keys.size <= deletedKeysMax ? keys : undefined;
}
