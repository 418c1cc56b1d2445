/**
 * Restores a snapshot to a data directory with etcdutl or etcdctl. The directory is built under a temporary name,
 * synced and then renamed, so the destination never contains a partial restore.
 */
import { join } from 'node:path';
import { featuresOf, type InitialMember, renderInitialCluster, workMsMax } from '@etcd-agent/etcd';
import {
  chownAndSyncTree,
  describeResult,
  FileError,
  type Files,
  ignoreErrors,
  type Launcher,
  type Owner,
  type ProgramResult,
  runWhileProgressing,
  type SharedPaths,
} from '@etcd-agent/platform';
import { Fault, sizeText } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { launcherOf } from '../../host/launcher.js';
import {
  findRestoreProgram,
  type RestoreProgram,
  restoreEnvironment,
} from '../../member/binary/restore-program.js';
import { isCausedByData } from './plan/exit-cause.js';

/** Disk space needed in addition to the database: one preallocated WAL segment, plus headroom for other programs. */
const walBytes = 64 * 1024 ** 2;
const spareBytes = 64 * 1024 ** 2;
/** Older tools refuse an existing directory, so they write to this subdirectory of the one that they are given. */
const outputName = 'output';

export interface RestoreRequest {
  /** Snapshot path. The file must include etcd's checksum unless `checksum` is `none`. */
  readonly file: string;
  /** Destination directory, which must not exist yet. */
  readonly dataDir: string;
  readonly name: string;
  readonly initialCluster: readonly InitialMember[];
  readonly token: string;
  readonly peerURLs: readonly string[];
  /** Owner of the restored files. Defaults to the agent's user. */
  readonly owner: Owner | undefined;
  /** Use `none` for a raw copy of a member's `db` file, which has no checksum to verify. */
  readonly checksum: 'right' | 'none';
  /**
   * Amount to add to etcd's revision during the restore. All earlier revisions are then marked as compacted. Set to 0
   * to leave the revision unchanged.
   */
  readonly bumpRevision: number;
}

type Where = Pick<AgentHost, 'config' | 'paths' | 'services' | 'accounts' | 'files'>;

/**
 * Restores a snapshot file into a new data directory. Throws a Fault, without creating the directory, if the restore
 * fails or there is not enough disk space.
 */
export async function restoreSnapshot(host: Where, order: RestoreRequest): Promise<void> {
  await restoreWith(host.files, await launcherOf(host), await findRestoreProgram(host), order);
}

/** Like `restoreSnapshot`, with a given launcher and restore tool. */
export async function restoreWith(
  files: Files,
  launcher: Launcher,
  program: RestoreProgram,
  order: RestoreRequest,
): Promise<void> {
  if (order.bumpRevision > 0 && !featuresOf(program.version).bumpRevision)
    throw new Fault(
      'refused',
      `${program.path} ${program.version.text} cannot bump the revision: this requires etcd 3.4.27, 3.5.10, 3.6 or later`,
      'restore without a revision bump; watch clients must then resync on their own',
    );
  if (await files.exists(order.dataDir))
    throw new Fault('refused', `${order.dataDir} already exists; refusing to overwrite it`);
  const part = `${order.dataDir}.part`;
  await files.removeTree(part);
  const bytes = await assertFreeSpace(files, order);
  try {
    await files.makeDirectory(part, { mode: 0o700 });
    const result = await runWhileProgressing(launcher, {
      binary: program.path,
      directory: part,
      input: order.file,
      args: (visible) => argumentsOf(order, visible),
      environment: restoreEnvironment,
      timeoutMs: workMsMax(bytes),
    });
    if (result.kind !== 'exited' || result.code !== 0) throw restoreFault(order, program.path, result);
    await files.move(join(part, outputName, 'member'), join(part, 'member'));
    await files.removeTree(join(part, outputName));
    await chownAndSyncTree(part, order.owner);
    await files.move(part, order.dataDir);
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
function restoreFault({ file }: RestoreRequest, program: string, result: ProgramResult): Fault {
  const ofFile = isCausedByData(result);
  return new Fault(
    ofFile ? 'refused' : 'failed',
    `${file} cannot be restored: ${describeResult(program, result)}`,
  );
}

async function assertFreeSpace(files: Files, { file, dataDir }: RestoreRequest): Promise<number> {
  const status = await files.stat(file);
  if (status.kind !== 'file') throw new Fault('failed', `${file} is missing or is not a file`);
  const wanted = status.size + walBytes + spareBytes;
  const free = await files.freeBytes(dataDir);
  if (free >= wanted) return status.size;
  throw new Fault(
    'failed',
    `restoring ${file} requires ${sizeText(wanted)}, but ${dataDir} has ${sizeText(free)} free`,
    `free up disk space on the file system containing ${dataDir}, then run the same command again`,
  );
}

function argumentsOf(order: RestoreRequest, { directory, input }: SharedPaths): string[] {
  return [
    'snapshot',
    'restore',
    input,
    `--data-dir=${join(directory, outputName)}`,
    `--name=${order.name}`,
    `--initial-cluster=${renderInitialCluster(order.initialCluster)}`,
    `--initial-cluster-token=${order.token}`,
    `--initial-advertise-peer-urls=${order.peerURLs.join(',')}`,
    ...(order.checksum === 'none' ? ['--skip-hash-check'] : []),
    ...(order.bumpRevision > 0 ? [`--bump-revision=${order.bumpRevision}`, '--mark-compacted'] : []),
  ];
}
