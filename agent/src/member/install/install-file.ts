/**
 * Installs etcd from a file uploaded by the coordinator. The binaries are staged in `incoming/`, moved into place
 * atomically, and activated by switching a symlink. A power failure leaves either the old or the new version active,
 * and a retry completes the installation.
 *
 *     etcds/3.5.30/{etcd,etcdctl,etcdutl,source.json}     0755, immutable once created
 *     etcds/current -> 3.5.30                             used in the unit's command line
 *     etcds/incoming/                                     removed on completion
 */

import { join } from 'node:path';
import { elfArchitecture, elfHeadBytes } from '@etcd-agent/etcd';
import {
  describeProgramResult,
  FileError,
  type Files,
  type Logger,
  replaceSymlink,
  runProgram,
  sha256OfFile,
} from '@etcd-agent/platform';
import { Fault, type InstalledReleaseFile, installedReleaseFileSchema } from '@etcd-agent/protocol';
import { partialUploadPath } from '../../host/file-upload.js';
import type { LauncherHost } from '../../host/launcher.js';
import { readOptionalText } from '../../host/read-optional-text.js';
import { StateFile } from '../../host/state/state-file.js';
import { inspectEtcdBinary } from '../binary/etcd-binary.js';
import { UnpackError, unpackEtcd } from './unpack.js';
import { incomingDirectory } from './upload-etcd.js';

const relabelMsMax = 30_000;

export interface FileInstallOptions {
  readonly host: LauncherHost;
  readonly files: Files;
  readonly log: Logger;
  readonly etcds: string;
  readonly sha256: string;
  /**
   * Acquires the agent's mutex and calls `change`, which points the `current` symlink at the new version. Throws if
   * installation is no longer allowed. If this callback is undefined, the new version is installed but not activated.
   */
  readonly whenFree: ((change: () => Promise<void>) => Promise<void>) | undefined;
}

/**
 * Finds the etcd installation that came from the file with this checksum. Returns undefined if the installation is
 * missing or incomplete.
 */
export async function findInstalledEtcd(
  files: Files,
  versionsDir: string,
  sha256: string,
): Promise<(InstalledReleaseFile & { readonly name: string }) | undefined> {
  return (await listInstalledEtcd(files, versionsDir)).find((each) => each.sha256 === sha256);
}

/**
 * Lists the etcd versions that were installed from uploaded files, along with their directory names. Skips incomplete
 * installations.
 */
export async function listInstalledEtcd(
  files: Files,
  versionsDir: string,
): Promise<(InstalledReleaseFile & { readonly name: string })[]> {
  if (!(await files.exists(versionsDir))) return [];
  const installed = [];
  for (const name of await files.list(versionsDir)) {
    const source = name === 'current' ? undefined : await sourceOf(files, join(versionsDir, name));
    if (source !== undefined) installed.push({ ...source, name });
  }
  return installed;
}

/**
 * Returns the active etcd version and the checksum of the file it was installed from. Returns undefined if etcd was not
 * installed from an uploaded file.
 */
export function installedEtcdFile(
  files: Files,
  versionsDir: string,
): Promise<InstalledReleaseFile | undefined> {
  return sourceOf(files, join(versionsDir, 'current'));
}

function sourceFile(files: Files, directory: string): StateFile<InstalledReleaseFile> {
  return new StateFile(files, join(directory, 'source.json'), {
    schema: installedReleaseFileSchema,
    onDamage: 'absent',
    onReadError: 'absent',
    layout: 'line',
    mode: 0o644,
  });
}

async function sourceOf(files: Files, directory: string): Promise<InstalledReleaseFile | undefined> {
  const source = await sourceFile(files, directory).read();
  // If the etcd binary is missing, treat this version as not installed so that it gets reinstalled.
  return source !== undefined && (await files.exists(join(directory, 'etcd'))) ? source : undefined;
}

/** Verifies, unpacks and installs the uploaded file. If the file is invalid, deletes it and throws a Fault. */
export async function installEtcdFile(install: FileInstallOptions): Promise<InstalledReleaseFile> {
  const { files, etcds, sha256 } = install;
  const part = partialUploadPath(incomingDirectory(etcds), sha256);
  const unpacked = join(incomingDirectory(etcds), 'unpacked');
  try {
    await verify(install, part);
    await files.removeTree(unpacked);
    await files.makeDirectory(unpacked, { mode: 0o755 });
    await unpack(part, unpacked);
    return await installUnpackedEtcd(install, unpacked);
  } catch (error) {
    if (error instanceof Fault && error.kind !== 'failed') throw error;
    // Delete the unpacked files to free disk space. Unless the uploaded file is invalid, keep it so that a retry can
    // reuse it.
    await files.removeTree(unpacked).catch(() => {});
    if (error instanceof Fault) await files.remove(part).catch(() => {});
    throw error;
  }
}

/** Installs the synced binaries in `unpacked`, which must be inside the `incoming` directory. */
export async function installUnpackedEtcd(
  install: FileInstallOptions,
  unpacked: string,
): Promise<InstalledReleaseFile> {
  const { files, etcds, sha256 } = install;
  const source: InstalledReleaseFile = { version: await versionOf(install, unpacked), sha256 };
  // Write this file last, because it marks the directory as complete and synced.
  await sourceFile(files, unpacked).save(source);
  const name = await publish(install, unpacked, source);
  await relabel(install);
  await install.whenFree?.(() => replaceSymlink(join(etcds, 'current'), name));
  await files.removeTree(unpacked);
  await files.remove(partialUploadPath(incomingDirectory(etcds), sha256));
  await files.removeIfEmpty(incomingDirectory(etcds));
  return source;
}

async function verify({ files, sha256 }: FileInstallOptions, part: string): Promise<void> {
  if (!(await files.exists(part)))
    throw new Fault(
      'refused',
      'this file has not been uploaded, or is already installed',
      'run the same command again',
    );
  const found = await sha256OfFile(part);
  if (found === sha256) return;
  throw new Fault(
    'failed',
    `the uploaded file has SHA-256 ${found}, expected ${sha256}`,
    'run the same command again to retry the upload',
  );
}

async function unpack(part: string, into: string): Promise<void> {
  try {
    await unpackEtcd(part, into);
  } catch (error) {
    if (error instanceof UnpackError)
      throw new Fault('failed', `the file cannot be used: ${error.message}`, wrongFile, { cause: error });
    const { code = 'UNKNOWN', message } = error as NodeJS.ErrnoException;
    throw new FileError('unpack into', into, code, message, error);
  }
}

/** Checks that the unpacked etcd can run on this host, and returns the version that it reports. */
async function versionOf({ host, files, etcds }: FileInstallOptions, directory: string): Promise<string> {
  const etcd = join(directory, 'etcd');
  const built = elfArchitecture(await files.readHead(etcd, elfHeadBytes));
  if (built !== process.arch)
    throw new Fault(
      'failed',
      `the uploaded etcd is built for ${built ?? 'a non-Linux platform'}, but this host is ${process.arch}`,
      wrongFile,
    );
  // The trial runs as etcd's user, who must be able to reach the binary.
  await files.setAccess(incomingDirectory(etcds), { mode: 0o711 });
  const facts = await inspectEtcdBinary(host, etcd);
  if (facts.kind === 'found') return facts.version;
  throw new Fault(
    'failed',
    `the uploaded etcd cannot run on this host: ${facts.kind === 'broken' ? facts.why : 'file not found'}`,
    `${wrongFile}; if the host runs fapolicyd, allow ${etcds}/ in its rules instead`,
  );
}

const wrongFile =
  'specify a different file in the topology: an etcd release archive for Linux (.tar.gz) or an etcd binary';

/**
 * Moves the staged directory into place and names it after the etcd version. If that version was already installed from
 * a different file, a short checksum is appended to the name.
 */
async function publish(
  { files, etcds }: FileInstallOptions,
  unpacked: string,
  { version, sha256 }: InstalledReleaseFile,
): Promise<string> {
  for (const name of [version, `${version}-${sha256.slice(0, 12)}`]) {
    const path = join(etcds, name);
    if (!(await files.exists(path))) {
      await files.move(unpacked, path);
      return name;
    }
    const existing = await readOptionalText(files, sourceFile(files, path).path);
    if (existing?.includes(sha256) !== true) continue;
    const binary = join(path, 'etcd');
    if (!(await files.exists(binary))) await files.move(join(unpacked, 'etcd'), binary);
    return name;
  }
  throw new Fault(
    'refused',
    `${join(etcds, version)} already exists and was not created by this agent`,
    'inspect the directory, then move it aside',
  );
}

/** Restores SELinux labels, because renamed files keep the label of the directory where they were created. */
async function relabel({ files, log, etcds }: FileInstallOptions): Promise<void> {
  if (!(await files.exists('/sys/fs/selinux/enforce'))) return;
  const result = await runProgram('restorecon', ['-R', etcds], { timeoutMs: relabelMsMax });
  if (result.kind !== 'exited' || result.code !== 0)
    log.warn(
      { path: etcds, why: describeProgramResult('restorecon', result) },
      'SELinux labels could not be set',
    );
}
