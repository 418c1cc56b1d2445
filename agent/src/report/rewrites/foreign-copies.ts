/** Keeps a bounded number of the versions that other programs wrote, so that an operator can compare or recover them. */
import { basename, join } from 'node:path';
import type { Files } from '@etcd-agent/platform';

/** Distinct versions that are kept for each file. */
export const foreignCopiesMax = 5;
/** Real configuration files and certificate bundles are much smaller. Larger files are not copied. */
export const foreignCopyBytesMax = 256 * 1024;

export interface ForeignFileVersion {
  readonly path: string;
  readonly bytes: Uint8Array;
  readonly sha256: string;
  readonly at: Date;
}

/** Saves the version, readable only by the agent, and returns its path. Returns undefined if it is too large. */
export async function saveForeignCopy(
  files: Files,
  directory: string,
  { path, bytes, sha256, at }: ForeignFileVersion,
): Promise<string | undefined> {
  if (bytes.length > foreignCopyBytesMax) return undefined;
  const prefix = `${basename(path)}.`;
  const suffix = `.${sha256.slice(0, 8)}`;
  await files.makeDirectory(directory, { mode: 0o700 });
  const older = (await files.list(directory)).filter((name) => name.startsWith(prefix));
  // A tool writes the same content on every run. Reusing the copy keeps it from displacing the other versions.
  const same = older.find((name) => name.endsWith(suffix));
  if (same !== undefined) return join(directory, same);
  const copy = join(directory, `${prefix}${at.toISOString().replace(/[-:.]/g, '')}${suffix}`);
  await files.writeAtomic(copy, bytes, { mode: 0o600 });
  for (const name of older.slice(0, 1 - foreignCopiesMax)) await files.remove(join(directory, name));
  return copy;
}
