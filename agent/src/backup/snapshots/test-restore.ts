/**
 * Verifies a snapshot by restoring it to a temporary directory, starting a real etcd on it, and reading the data. A
 * valid checksum alone proves only that the file is unchanged, not that it can be restored.
 */
import { connectEtcd, connectSnapshotClient, type EtcdConnection, minorOf } from '@etcd-agent/etcd';
import {
  grpcStream,
  type LauncherConfig,
  type ProcessPriority,
  processesWithArgument,
  removeAbandonedUnits,
  signalProcess,
} from '@etcd-agent/platform';
import { Fault, type SnapshotContent, type StoredSnapshot } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { createLauncher } from '../../host/launcher.js';
import { findRestoreTool, type RestoreTool } from '../../member/binary/restore-tool.js';
import { restoreBytes, runRestoreTool } from './restore-snapshot.js';
import type { TestedContent } from './snapshot-store.js';
import { startServingEtcd } from './start-serving-etcd.js';
import {
  createCredentials,
  type TemporaryCredentials,
  type TemporaryEtcd,
  temporaryDataDir,
} from './temporary-etcd.js';
import type { WorkRequest } from './work/plan/choose-work-disk.js';

const pollMs = 50;
/**
 * Database quota for the temporary etcd. It is far above the recommended 8 GiB maximum, so that no snapshot triggers a
 * NOSPACE alarm.
 */
export const temporaryQuotaBytes = 64 * 1024 ** 3;
const name = 'trial';
/** Placeholder peer URL for the restored member. Nothing connects to it, because the member has no peers. */
const peerURL = 'https://127.0.0.1:2380';

type Host = Pick<
  AgentHost,
  'config' | 'paths' | 'services' | 'accounts' | 'files' | 'clock' | 'chance' | 'log'
>;

export interface TestRestoreRequest {
  readonly file: string;
  readonly checksum: 'right' | 'none';
  /** Scratch directory for the test restore. It must have enough free space and must not be used for anything else. */
  readonly directory: string;
  /** See `RestoreRequest`. */
  readonly reserveBytes?: number | undefined;
  readonly priority?: ProcessPriority;
  /** Interrupts the test, which then fails. */
  readonly signal?: AbortSignal | undefined;
  /** Runs after a successful test, while the temporary etcd still serves the snapshot. */
  readonly inspect?: (connection: EtcdConnection) => Promise<void>;
}

/**
 * Runs a test restore and returns a summary of the snapshot's contents. Throws a `refused` Fault if the snapshot is
 * unusable. Any other error means that the test could not be completed on this host.
 */
export async function testRestore(host: Host, request: TestRestoreRequest): Promise<TestedContent> {
  const { directory, priority } = request;
  const restoreTool = await findRestoreTool(host);
  const launcher = await createLauncher(host, priority);
  await removeTestRestores(host, directory);
  try {
    return await runTestRestore(host, launcher, restoreTool, request);
  } finally {
    await host.files
      .removeTree(directory)
      .catch((error: unknown) => host.log.warn({ err: error }, 'cannot clean up a test restore'));
  }
}

/** A stored backup may have to be copied first. */
export function testRestoreSpace({ bytes, origin }: StoredSnapshot): WorkRequest {
  return { bytes: restoreBytes(bytes), extraBytes: origin === 'scheduled' ? bytes : 0 };
}

/** Like `testRestore`, with a given launcher and restore tool. The caller removes the directory. */
export async function runTestRestore(
  host: Pick<Host, 'files' | 'clock' | 'chance'>,
  launcher: LauncherConfig,
  restoreTool: RestoreTool,
  { file, checksum, directory, reserveBytes, inspect, signal }: Omit<TestRestoreRequest, 'priority'>,
): Promise<TestedContent> {
  const { files, clock, chance } = host;
  const startedMs = clock.monotonicMs();
  await files.makeDirectory(directory, { mode: 0o700 });
  const dataDir = temporaryDataDir(directory);
  let etcd: TemporaryEtcd | undefined;
  try {
    await runRestoreTool(files, launcher, restoreTool, {
      file,
      dataDir,
      name,
      initialCluster: [{ name, peerURLs: [peerURL] }],
      token: `trial-${chance.uuid()}`,
      peerURLs: [peerURL],
      owner: undefined,
      checksum,
      bumpRevision: 0,
      reserveBytes,
      signal,
    });
    signal?.throwIfAborted();
    const credentials = await createCredentials(files, clock, directory);
    const etcdOptions = {
      launcher,
      etcd: restoreTool.etcd.path,
      name,
      directory,
      quotaBytes: temporaryQuotaBytes,
      signal,
    };
    etcd = await startServingEtcd(host, etcdOptions, credentials);
    const content = {
      ...(await etcd.whileProgressing(readContent(etcd, credentials))),
      etcdVersion: restoreTool.etcd.version.text,
      etcdMinor: minorOf(restoreTool.etcd.version),
      tookMs: Math.round(clock.monotonicMs() - startedMs),
    };
    await inspect?.({ endpoint: etcd.endpoint, ...credentials, deadlineMs: etcd.stepMsMax });
    if (etcd.hasRejectedData()) throw new Error('etcd exited while its keys were being read');
    return content;
  } catch (error) {
    const exitReason = etcd?.exitReason();
    await etcd?.kill();
    if (etcd?.hasRejectedData())
      throw new Fault('refused', `${restoreTool.etcd.path} failed to read this data: ${etcd.exitReason()}`);
    if (exitReason === undefined) throw error;
    throw new Fault('failed', `the temporary etcd stopped: ${exitReason}`, undefined, { cause: error });
  } finally {
    await etcd?.kill();
  }
}

/** Cleans up after an interrupted test restore by killing its temporary etcd and deleting its files. */
export async function removeTestRestores(
  { files, clock, log, services, paths }: Host,
  directory: string,
): Promise<void> {
  if (services.kind === 'systemd') await removeAbandonedUnits(paths.runDir);
  if (!(await files.exists(directory))) return;
  for (const left of await processesWithArgument(`--data-dir=${directory}`)) {
    log.warn({ pid: left.pid }, 'killing a leftover etcd process from a test restore');
    while ((await signalProcess(left, 'SIGKILL')) === 'sent') await clock.sleep(pollMs);
  }
  await files.removeTree(directory);
}

async function readContent(
  { endpoint, stepMsMax }: TemporaryEtcd,
  credentials: TemporaryCredentials,
): Promise<Omit<SnapshotContent, 'etcdMinor' | 'tookMs'>> {
  const connection = { endpoint, ...credentials, deadlineMs: stepMsMax };
  const [admin, reader] = await Promise.all([
    connectEtcd(connection),
    connectSnapshotClient(connection, grpcStream),
  ]);
  try {
    const [{ dbSizeBytes }, newest] = await Promise.all([admin.status(), admin.hashKV('0')]);
    const { revision, hash, compactRevision } = newest;
    // Count the keys at the revision that was hashed, because keys with expiring leases may be deleted during the test.
    const keys = await reader.countKeys(revision);
    return { revision, keys, hash, compactRevision, dbSizeBytes };
  } finally {
    admin.close();
    reader.close();
  }
}
