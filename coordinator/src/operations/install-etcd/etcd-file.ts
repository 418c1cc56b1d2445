/**
 * Manages the archive or binary that etcd is installed from. `init` and `apply` keep a copy in the state directory,
 * named after its SHA-256 checksum, so that replacement hosts get exactly the same file. The copy is read in chunks, so
 * that concurrent uploads share the page cache instead of each holding the whole file in memory.
 */
import { constants } from 'node:fs';
import { copyFile, mkdir, open, rename, rm, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { sha256OfFile } from '@etcd-agent/platform';
import { etcdFileBytesMax } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { type LocalFile, openLocalFile } from '../../cluster/link/send-file.js';
import { saveReleaseDigest } from '../../store/state/release-digests.js';
import type { StateDir } from '../../store/state/state-dir.js';

export interface VerifiedEtcdFile {
  readonly path: string;
  readonly sha256: string;
  /** The published name of a release archive. Storing the file records its digest under this name. */
  readonly releaseName?: string;
}

/**
 * Verifies the etcd installation file specified in the topology. Throws Failure if the file is missing or has the wrong
 * checksum.
 */
export async function checkEtcdFile(
  topologyFile: string,
  { file, sha256 }: { readonly file: string; readonly sha256: string },
): Promise<VerifiedEtcdFile> {
  const path = resolve(dirname(topologyFile), file);
  await verify(path, sha256, `etcd.install.file in ${topologyFile}`);
  return { path, sha256 };
}

/** Copies a verified file into the state directory, unless an intact copy already exists. */
export async function storeEtcdFile(state: StateDir, file: VerifiedEtcdFile): Promise<void> {
  if (!(await isEtcdFileStored(state, file.sha256))) await copyIntoState(state, file);
  if (file.releaseName !== undefined) await saveReleaseDigest(state, file.releaseName, file.sha256);
}

export function isEtcdFileStored(state: StateDir, sha256: string): Promise<boolean> {
  const kept = state.file('etcd', sha256);
  return verify(kept, sha256, kept).then(
    () => true,
    () => false,
  );
}

async function copyIntoState(state: StateDir, { path, sha256 }: VerifiedEtcdFile): Promise<void> {
  const kept = state.file('etcd', sha256);
  await mkdir(state.file('etcd'), { recursive: true, mode: 0o700 });
  const half = `${kept}.half`;
  await rm(half, { force: true });
  await copyFile(path, half, constants.COPYFILE_EXCL);
  const handle = await open(half, 'r+');
  try {
    await handle.chmod(0o600);
    await handle.sync();
  } finally {
    await handle.close();
  }
  // Verify the copy too, because the source file may have changed since it was checked.
  await verify(half, sha256, path);
  await rename(half, kept);
}

/**
 * Opens the etcd archive or binary stored in the state directory, and verifies its checksum again to detect corruption
 * on disk. Throws Failure if the file is missing or corrupt.
 */
export async function openEtcdFile(state: StateDir, sha256: string): Promise<LocalFile> {
  const path = state.file('etcd', sha256);
  const bytes = await verify(path, sha256, 'the stored etcd archive').catch((error: unknown) => {
    if (!(error instanceof Failure)) throw error;
    throw new Failure(
      {
        exit: 'failed',
        what: error.parts.what,
        ...refusalAdvice.etcdFileLost(),
      },
      { cause: error },
    );
  });
  return openLocalFile(path, { sha256, bytes });
}

/** Verifies the file's size and checksum, and returns its size in bytes. */
async function verify(path: string, sha256: string, what: string): Promise<number> {
  const size = await stat(path).then(
    (status) => (status.isFile() ? status.size : undefined),
    () => undefined,
  );
  const fail = (why: string, advice: { readonly next?: string } = {}) =>
    new Failure({ exit: 'usage', what: `${what}: ${why}`, ...advice });
  if (size === undefined) throw fail(`file ${path} not found`);
  if (size === 0 || size > etcdFileBytesMax)
    throw fail(`${path} is ${size} bytes; expected between 1 and ${etcdFileBytesMax} bytes`);
  const found = await sha256OfFile(path);
  if (found !== sha256)
    throw fail(`${path} has SHA-256 ${found}, expected ${sha256}`, {
      next: 'compare the expected and actual checksums with the one published for this etcd release',
    });
  return size;
}
