/**
 * The SHA-256 digest of each etcd release archive that this state has downloaded. Exports contain the digests but not the
 * archives, so a later download can be verified without trusting the server again.
 */
import { sha256Schema } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { StateDir } from './state-dir.js';

export const releaseDigestSchema = z.object({ sha256: sha256Schema });

/** `archive` is the file name under which the release is published. */
export async function readReleaseDigest(state: StateDir, archive: string): Promise<string | undefined> {
  return (await state.json(releaseDigestSchema, 'releases', `${archive}.json`))?.sha256;
}

export async function saveReleaseDigest(state: StateDir, archive: string, sha256: string): Promise<void> {
  await state.makeDirectory('releases');
  await state.writeJson({ sha256 }, 'releases', `${archive}.json`);
}
