/**
 * Restores a snapshot to a data directory with etcdutl or etcdctl. The directory is built under a temporary name,
 * synced and then renamed, so the destination never contains a partial restore.
 */
import { join } from 'node:path';
import { featuresOf, type InitialMember, renderInitialCluster, timeoutMsForSize } from '@etcd-agent/etcd';
import {
  chownAndSyncTree,
  describeProgramResult,
  FileError,
  type FileOwner,
  type Files,
  gatedCall,
  gatedWork,
  ignoreErrors,
  isInputCopied,
  type LauncherConfig,
  type ProgramResult,
  runWithStallTimeout,
  type SharedPaths,
} from '@etcd-agent/platform';
import { etcdReserveBytes, Fault, formatBytes } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { createLauncher } from '../../host/launcher.js';
import { findRestoreTool, type RestoreTool, restoreEnvironment } from '../../member/binary/restore-tool.js';
import { isExitCausedByData } from './plan/exit-cause.js';
import { copyFromShare, isLendable, prefersLocalCopy } from './restore-input.js';

/** Disk space needed in addition to the database: one preallocated WAL segment, plus headroom for other programs. */
const walBytes = 64 * 1024 ** 2;
const spareBytes = 64 * 1024 ** 2;
/** Older tools refuse an existing directory, so they write to this subdirectory of the one that they are given. */
const outputName = 'output';

export interface RestoreRequest {
  /** Snapshot path. The file must include etcd's checksum unless `checksum` is `none`. */
  readonly file: string;
  /** Set if another node may be restoring the same file. */
  readonly isShared?: boolean;
  /** Destination directory, which must not exist yet. */
  readonly dataDir: string;
  readonly name: string;
  readonly initialCluster: readonly InitialMember[];
  readonly token: string;
  readonly peerURLs: readonly string[];
  /** Owner of the restored files. Defaults to the agent's user. */
  readonly owner: FileOwner | undefined;
  /** Use `none` for a raw copy of a member's `db` file, which has no checksum to verify. */
  readonly checksum: 'right' | 'none';
  /**
   * Amount to add to etcd's revision during the restore. All earlier revisions are then marked as compacted. Set to 0
   * to leave the revision unchanged.
   */
  readonly bumpRevision: number;
  /** Disk space that must stay free for etcd, even if the snapshot must then be read without a copy. */
  readonly reserveBytes?: number | undefined;
  /** Kills the restore tool. */
  readonly signal?: AbortSignal | undefined;
}

type Host = Pick<AgentHost, 'config' | 'paths' | 'services' | 'accounts' | 'files'>;

/**
 * Restores a snapshot file into a new data directory. Throws a Fault, without creating the directory, if the restore
 * fails or there is not enough disk space.
 */
export async function restoreSnapshot(host: Host, request: RestoreRequest): Promise<void> {
  await runRestoreTool(host.files, await createLauncher(host), await findRestoreTool(host), request);
}

/** The disk space for restoring a snapshot of this size. */
export function restoreBytes(snapshotBytes: number): number {
  return snapshotBytes + walBytes + spareBytes;
}

/** Like `restoreSnapshot`, with a given launcher and restore tool. */
export async function runRestoreTool(
  files: Files,
  launcher: LauncherConfig,
  restoreTool: RestoreTool,
  request: RestoreRequest,
): Promise<void> {
  if (request.bumpRevision > 0 && !featuresOf(restoreTool.version).bumpRevision)
    throw new Fault(
      'refused',
      `${restoreTool.path} ${restoreTool.version.text} cannot bump the revision: this requires etcd 3.4.27, 3.5.10, 3.6 or later`,
      'restore without a revision bump; watch clients must then resync on their own',
    );
  if (await files.exists(request.dataDir))
    throw new Fault('refused', `${request.dataDir} already exists; refusing to overwrite it`);
  const part = `${request.dataDir}.part`;
  await files.removeTree(part);
  // With a shared file, the first node to finish would lock out the others.
  const mayLend = !request.isShared && (await isLendable(files, request.file));
  const lender = mayLend ? launcher : { ...launcher, lendsOnlyFrom: part };
  const bytes = await assertFreeSpace(files, request, lender);
  const isCopied =
    (await prefersLocalCopy(launcher, request.file, part)) &&
    (await files.freeBytes(part)) >=
      bytes + restoreBytes(bytes) + (request.reserveBytes ?? etcdReserveBytes(0));
  const input = isCopied ? join(part, 'snapshot.db') : request.file;
  try {
    await files.makeDirectory(part, { mode: 0o700 });
    if (isCopied) await copyFromShare(files, request.file, input, request.signal);
    const result = await gatedWork(input, (failed) =>
      runWithStallTimeout(lender, {
        binary: restoreTool.path,
        directory: part,
        input,
        args: (visible) => argumentsOf(request, visible),
        environment: restoreEnvironment,
        timeoutMs: timeoutMsForSize(bytes),
        signal: AbortSignal.any([failed, request.signal ?? failed]),
      }),
    );
    if (result.kind !== 'exited' || result.code !== 0) throw restoreFault(request, restoreTool.path, result);
    if (isCopied) await files.remove(input);
    await files.move(join(part, outputName, 'member'), join(part, 'member'));
    await files.removeTree(join(part, outputName));
    await chownAndSyncTree(part, request.owner);
    await files.move(part, request.dataDir);
  } catch (error) {
    // A failed cleanup must not mask the first error. The next attempt removes the directory.
    await files.removeTree(part).catch(ignoreErrors(FileError));
    throw error;
  }
}

/**
 * Converts a restore failure to a Fault. A `refused` Fault means that the snapshot is invalid, so no host could restore
 * it. A `failed` Fault indicates a local problem, such as a full or slow disk.
 */
function restoreFault({ file }: RestoreRequest, restoreTool: string, result: ProgramResult): Fault {
  const ofFile = isExitCausedByData(result);
  return new Fault(
    ofFile ? 'refused' : 'failed',
    `${file} cannot be restored: ${describeProgramResult(restoreTool, result)}`,
  );
}

async function assertFreeSpace(
  files: Files,
  { file, dataDir, reserveBytes = 0 }: RestoreRequest,
  { user, lendsOnlyFrom }: LauncherConfig,
): Promise<number> {
  const status = await files.stat(file);
  if (status.kind !== 'file') throw new Fault('failed', `${file} is missing or is not a file`);
  const copies = (await gatedCall(file, () => isInputCopied(file, user, lendsOnlyFrom))) ? 2 : 1;
  const requiredBytes = restoreBytes(copies * status.size) + reserveBytes;
  const free = await files.freeBytes(dataDir);
  if (free >= requiredBytes) return status.size;
  throw new Fault(
    'failed',
    `restoring ${file} requires ${formatBytes(requiredBytes)}, but ${dataDir} has ${formatBytes(free)} free`,
    `free up disk space on the file system containing ${dataDir}, then run the same command again`,
  );
}

function argumentsOf(request: RestoreRequest, { directory, input }: SharedPaths): string[] {
  return [
    'snapshot',
    'restore',
    input,
    `--data-dir=${join(directory, outputName)}`,
    `--name=${request.name}`,
    `--initial-cluster=${renderInitialCluster(request.initialCluster)}`,
    `--initial-cluster-token=${request.token}`,
    `--initial-advertise-peer-urls=${request.peerURLs.join(',')}`,
    ...(request.checksum === 'none' ? ['--skip-hash-check'] : []),
    ...(request.bumpRevision > 0 ? [`--bump-revision=${request.bumpRevision}`, '--mark-compacted'] : []),
  ];
}
