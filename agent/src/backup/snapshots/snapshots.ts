/** Handles snapshot requests on this host, one long-running task at a time. */

import { FileError, ignoreErrors, type ProcessPriority, syncFile } from '@etcd-agent/platform';
import {
  type BinaryChunk,
  Fault,
  type FileChunk,
  fileChunkBytesMax,
  type MemberSpec,
  type StoredSnapshot,
} from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import {
  beginUpload,
  partialUploadPath,
  receiveUploadChunk,
  type UploadMetadata,
} from '../../host/file-upload.js';
import { Mutex } from '../../host/mutex.js';
import { SingleTask } from '../../host/single-task.js';
import { effectiveSpec } from '../../member/config/effective-spec.js';
import { findQuarantine } from '../../member/data/data-dir.js';
import { copyDatabase } from './copy-database.js';
import { assertRestorable } from './requirements.js';
import { type RestoreRequest, restoreSnapshot } from './restore-snapshot.js';
import { snapshotQuarantinedData } from './snapshot-quarantine.js';
import { SnapshotStore } from './snapshot-store.js';
import { takeScheduledSnapshot } from './take-scheduled-snapshot.js';
import { removeTestRestores, testRestore } from './test-restore.js';

/** Size of one WAL segment. A restore needs this much disk space in addition to the size of the database. */
const walBytes = 64 * 1024 ** 2;
/** Bounds the unwritten data that could delay etcd's syncs. The checksum detects a part that a power cut has lost. */
const syncEveryBytes = 32 * fileChunkBytesMax;

/**
 * Options for restoring a snapshot stored on this host. The SHA-256 checksum that identifies the snapshot is passed
 * separately.
 */
export type RestoreDataDirRequest = Omit<RestoreRequest, 'file' | 'checksum'>;

export class Snapshots {
  readonly task = new SingleTask();
  private readonly pieces = new Mutex();
  /** The directory that a restore is writing. */
  private restoring: string | undefined;

  constructor(private readonly host: AgentHost) {}

  /** Cleans up a test restore left by a previous agent process. Never rejects. */
  async removeInterrupted(): Promise<void> {
    const { testRestoreDir } = await this.store();
    await this.task
      .run('cleaning up an interrupted test restore', () => removeTestRestores(this.host, testRestoreDir))
      .catch((error: unknown) => this.host.log.error({ err: error }, 'cannot clean up a test restore'));
  }

  async list() {
    const store = await this.store();
    const [snapshots, freeBytes] = await Promise.all([
      store.list(),
      this.host.files.freeBytes(store.directory),
    ]);
    return { directory: store.directory, freeBytes, snapshots };
  }

  async progress(): Promise<{ task: string | null; writtenBytes: number }> {
    const { uploadDir, testRestoreDir } = await this.store();
    // The task can delete a file while it is being measured.
    const measure = async (path: string) =>
      (await this.host.files.usedBytes(path).catch(ignoreErrors(FileError))) ?? 0;
    if (this.restoring !== undefined)
      return { task: 'restoring a snapshot', writtenBytes: await measure(this.restoring) };
    return {
      task: this.task.current ?? null,
      writtenBytes: (await measure(uploadDir)) + (await measure(testRestoreDir)),
    };
  }

  async beginUpload(file: UploadMetadata): Promise<{ received: number }> {
    const store = await this.store();
    if ((await store.find(file.sha256)) !== undefined) return { received: file.bytes };
    return this.task.run('receiving a snapshot', async () => {
      await assertRestorable(this.host, store.directory);
      await this.host.files.makeDirectory(store.directory, { mode: 0o700 });
      const purpose = { verb: 'restore', bytes: file.bytes + walBytes };
      return { received: await beginUpload(this.host.files, store.uploadDir, file, purpose) };
    });
  }

  /** Chunks that arrive together are written in order. */
  receivePiece(piece: FileChunk | BinaryChunk): Promise<{ received: number }> {
    return this.pieces.run(async () => {
      const { uploadDir } = await this.store();
      return this.task.run('receiving a snapshot', async () => ({
        received: await receiveUploadChunk(this.host.files, uploadDir, piece, syncEveryBytes),
      }));
    });
  }

  async verify(
    sha256: string,
    shouldTestRestore: boolean,
    etcdBinary = this.host.config.etcdBinary,
  ): Promise<StoredSnapshot> {
    const store = await this.store();
    return this.task.run('verifying a snapshot', async () => {
      const known = await store.find(sha256);
      const snapshot = known ?? (await this.acceptUpload(store, sha256));
      // If the snapshot was already in the store, verify it again in case it has since been corrupted.
      if (known !== undefined) await store.verify(store.pathOf(known), sha256);
      return shouldTestRestore ? this.testRestore(store, snapshot, etcdBinary) : snapshot;
    });
  }

  /** Creates a snapshot from the local database file, for use when etcd does not respond. */
  async copyDatabase(): Promise<StoredSnapshot> {
    const store = await this.store();
    const spec = await effectiveSpec(this.host);
    if (spec === undefined)
      throw new Fault('refused', 'this node has not been configured yet', 'coordinator bootstrap');
    return this.task.run('copying the database', () => copyDatabase(this.host, store, spec.etcd.dataDir));
  }

  /** Creates a snapshot from the etcd data that was quarantined on this node during the given operation. */
  async snapshotQuarantine(operation: string): Promise<StoredSnapshot> {
    const store = await this.store();
    const spec = await effectiveSpec(this.host);
    const kept = spec === undefined ? null : await findQuarantine(this.host, spec, operation);
    if (kept === null)
      throw new Fault('refused', `this node has no quarantined data directory from operation ${operation}`);
    return this.task.run('creating a snapshot of quarantined data', () =>
      snapshotQuarantinedData(this.host, store, kept.path),
    );
  }

  async read(sha256: string, offset: number): Promise<{ bytes: number; attachment: Uint8Array }> {
    const store = await this.store();
    const snapshot = await this.require(store, sha256);
    const attachment = await this.host.files.readRange(store.pathOf(snapshot), offset, fileChunkBytesMax);
    return { bytes: snapshot.bytes, attachment };
  }

  async forget(sha256: string): Promise<{ removed: boolean }> {
    const store = await this.store();
    return this.task.run('removing a snapshot', async () => {
      await this.host.files.remove(partialUploadPath(store.uploadDir, sha256));
      const snapshot = await store.find(sha256);
      if (snapshot === undefined) return { removed: false };
      if (snapshot.origin !== 'received')
        throw new Fault(
          'refused',
          `${snapshot.name} is a scheduled snapshot; the agent prunes it according to the snapshots section of the topology`,
        );
      await store.remove(snapshot);
      return { removed: true };
    });
  }

  /**
   * Verifies a stored snapshot's checksum and restores the snapshot to `dataDir`. If the snapshot is missing or
   * corrupt, throws a Fault without creating the directory.
   */
  async restore(sha256: string, order: RestoreDataDirRequest): Promise<void> {
    const store = await this.store();
    const snapshot = await this.require(store, sha256);
    const file = store.pathOf(snapshot);
    await store.verify(file, sha256);
    this.restoring = `${order.dataDir}.part`;
    try {
      await restoreSnapshot(this.host, { ...order, file, checksum: snapshot.seal });
    } finally {
      this.restoring = undefined;
    }
  }

  /** Takes and verifies a scheduled snapshot; see `takeScheduledSnapshot`. */
  async takeScheduled(spec: MemberSpec, priority: ProcessPriority): Promise<StoredSnapshot> {
    const store = await this.store();
    return this.task.run('taking a snapshot', () => takeScheduledSnapshot(this.host, store, spec, priority));
  }

  /** Runs a task that uses the directory of the test restores, and then removes its files and processes. */
  async withTestDirectory<T>(what: string, act: (store: SnapshotStore) => Promise<T>): Promise<T> {
    const store = await this.store();
    return this.task.run(what, async () => {
      try {
        return await act(store);
      } finally {
        await removeTestRestores(this.host, store.testRestoreDir);
      }
    });
  }

  async remove(snapshots: readonly StoredSnapshot[]): Promise<void> {
    const store = await this.store();
    for (const snapshot of snapshots) await store.remove(snapshot);
  }

  /** Returns the path of a stored snapshot, or undefined if there is none with this checksum. */
  async locate(sha256: string): Promise<string | undefined> {
    const store = await this.store();
    const snapshot = await store.find(sha256);
    return snapshot && store.pathOf(snapshot);
  }

  async freeBytes(): Promise<number> {
    return this.host.files.freeBytes((await this.store()).directory);
  }

  /**
   * Returns the snapshot store. Its directory is set in the topology, and defaults to a subdirectory of the state
   * directory.
   */
  async store(): Promise<SnapshotStore> {
    const { store, files, paths } = this.host;
    const dir = (await store.spec())?.snapshots?.dir;
    return new SnapshotStore(files, dir ?? paths.snapshotsDir);
  }

  private async require(store: SnapshotStore, sha256: string): Promise<StoredSnapshot> {
    const snapshot = await store.find(sha256);
    if (snapshot !== undefined) return snapshot;
    throw new Fault(
      'refused',
      `no snapshot with SHA-256 ${sha256} found in ${store.directory}`,
      'coordinator snapshot list',
    );
  }

  /**
   * Adds a snapshot uploaded by the coordinator to this host's store. A corrupt file is deleted so that a retry does
   * not reuse it.
   */
  private async acceptUpload(store: SnapshotStore, sha256: string): Promise<StoredSnapshot> {
    const { files, clock } = this.host;
    const part = partialUploadPath(store.uploadDir, sha256);
    if (!(await files.exists(part)))
      throw new Fault('refused', 'this snapshot has not been uploaded', 'run the same command again');
    const about = {
      name: `received-${sha256.slice(0, 12)}.snapshot.db`,
      at: clock.now().toISOString(),
      origin: 'received',
    } as const;
    await syncFile(part);
    try {
      return await store.add(part, about, sha256);
    } catch (error) {
      // A failed cleanup must not mask the reason for the rejection.
      if (error instanceof Fault) await files.remove(part).catch(ignoreErrors(FileError));
      throw error;
    }
  }

  private async testRestore(
    store: SnapshotStore,
    snapshot: StoredSnapshot,
    etcdBinary: string,
  ): Promise<StoredSnapshot> {
    const { host } = this;
    const shouldTestRestore = {
      file: store.pathOf(snapshot),
      checksum: snapshot.seal,
      directory: store.testRestoreDir,
    };
    const content = await testRestore({ ...host, config: { ...host.config, etcdBinary } }, shouldTestRestore);
    host.log.info({ snapshot: snapshot.name, content }, 'test restore succeeded');
    return store.markVerified(snapshot, content, host.clock.now().toISOString());
  }
}
