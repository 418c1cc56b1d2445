/** Handles snapshot requests on this host, one long-running task at a time. */

import type { SnapshotDigestResult } from '@etcd-agent/etcd';
import { FileError, ignoreErrors, syncFile } from '@etcd-agent/platform';
import {
  type BinaryChunk,
  describeDefect,
  Fault,
  type FileChunk,
  fileChunkBytesMax,
  type SnapshotDefect,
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
import { findRestoreTool } from '../../member/binary/restore-tool.js';
import { effectiveSpec } from '../../member/config/effective-spec.js';
import { findQuarantine } from '../../member/data/quarantine-data.js';
import { copyDatabase } from './copy-database.js';
import { Layouts } from './layout/layouts.js';
import { assertRestorable } from './requirements.js';
import { type RestoreRequest, restoreSnapshot } from './restore-snapshot.js';
import { SnapshotMarks } from './retention/snapshot-marks.js';
import { snapshotQuarantinedData } from './snapshot-quarantine.js';
import { damagedCopyFault, SnapshotStore } from './snapshot-store.js';
import {
  type SnapshotTestOptions,
  takeScheduledSnapshot,
  testScheduledSnapshot,
} from './take-scheduled-snapshot.js';
import { removeTestRestores, testRestore } from './test-restore.js';

/** Size of one WAL segment. A restore needs this much disk space in addition to the size of the database. */
const walBytes = 64 * 1024 ** 2;
/** Bounds the unwritten data that could delay etcd's syncs. The checksum detects a part that a power cut has lost. */
const syncEveryBytes = 32 * fileChunkBytesMax;
/** A transfer keeps its turn for this long after a chunk, which also covers a reconnect. */
const transferIdleMsMax = 30_000;

/**
 * Options for restoring a snapshot stored on this host. The SHA-256 checksum that identifies the snapshot is passed
 * separately.
 */
export type RestoreDataDirRequest = Omit<RestoreRequest, 'file' | 'checksum'>;

export class Snapshots {
  readonly task = new SingleTask();
  readonly marks: SnapshotMarks;
  private readonly layouts: Layouts;
  private readonly pieces = new Mutex();
  /** The directory that a restore is writing. */
  private restoring: string | undefined;
  private uploadBytes = 0;
  private transferUntilMs = 0;
  private lastRead: { readonly snapshot: StoredSnapshot; readonly atMs: number } | undefined;

  constructor(private readonly host: AgentHost) {
    this.marks = new SnapshotMarks(host.files, host.clock);
    this.layouts = new Layouts(host);
  }

  /** Describes the work that a scheduled snapshot must wait for. */
  activity(): string | undefined {
    const isTransferring = this.host.clock.monotonicMs() < this.transferUntilMs;
    return this.task.current ?? (isTransferring ? 'transferring a snapshot' : undefined);
  }

  /** Call this after each chunk. A scheduled snapshot would delay the next chunk, or prune the file. */
  recordTransfer(doneBytes: number, totalBytes: number): void {
    this.transferUntilMs = doneBytes < totalBytes ? this.host.clock.monotonicMs() + transferIdleMsMax : 0;
  }

  isBeingRead(sha256: string): boolean {
    const { lastRead } = this;
    return (
      lastRead?.snapshot.sha256 === sha256 &&
      this.host.clock.monotonicMs() - lastRead.atMs < transferIdleMsMax
    );
  }

  /** Cleans up the test restore of a previous agent process, and takes over its other files. Never rejects. */
  async removeInterrupted(): Promise<void> {
    await this.task
      .run('cleaning up an interrupted test restore', async () => {
        const { layout, testRestoreDir } = await this.store();
        await removeTestRestores(this.host, testRestoreDir);
        await layout.inherit();
      })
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
    const known = await store.find(file.sha256);
    // An altered snapshot must not block the restore of an intact copy.
    if (known !== undefined && (await store.markOf(known))?.kind !== 'altered')
      return { received: file.bytes };
    return this.task.run('receiving a snapshot', async () => {
      const received = await this.prepareToReceive(store, file);
      this.uploadBytes = file.bytes;
      this.recordTransfer(received, file.bytes);
      return { received };
    });
  }

  /** Checks that this host can store and restore the file. Returns the size of an earlier partial copy. */
  async prepareToReceive(store: SnapshotStore, file: UploadMetadata): Promise<number> {
    await assertRestorable(this.host, store.directory);
    await store.prepare();
    return beginUpload(this.host.files, store.uploadDir, file, {
      verb: 'restore',
      bytes: file.bytes + walBytes,
    });
  }

  /** Chunks that arrive together are written in order. */
  receivePiece(piece: FileChunk | BinaryChunk): Promise<{ received: number }> {
    return this.pieces.run(async () => {
      const { uploadDir } = await this.store();
      return this.task.run('receiving a snapshot', async () => {
        const received = await receiveUploadChunk(this.host.files, uploadDir, piece, syncEveryBytes);
        this.recordTransfer(received, this.uploadBytes);
        return { received };
      });
    });
  }

  /** See `snapshot.verify`. */
  async verify(sha256: string, shouldTestRestore: boolean): Promise<StoredSnapshot> {
    const store = await this.store();
    return this.task.run('verifying a snapshot', async () => {
      const snapshot = await this.requireIntact(store, sha256);
      if (!shouldTestRestore) return snapshot;
      const defect = await store.check(snapshot, this.host.database);
      if (defect !== undefined)
        throw new Fault('refused', `${snapshot.name} ${describeDefect(defect)}`, 'coordinator snapshot list');
      return this.testRestore(store, snapshot, this.host.config.etcdBinary);
    });
  }

  /** Like `testOnce`, this is part of a restore, for which the operator may have accepted a defect. */
  async verifyWith(sha256: string, etcdBinary: string): Promise<StoredSnapshot> {
    const store = await this.store();
    return this.task.run('verifying a snapshot', async () =>
      this.testRestore(store, await this.requireIntact(store, sha256), etcdBinary),
    );
  }

  /** See `snapshot.check`. */
  async check(sha256: string): Promise<{ defect: SnapshotDefect | null; warnings: string[] }> {
    const store = await this.store();
    const snapshot = await store.require(sha256);
    const defect = (await store.check(snapshot, this.host.database)) ?? null;
    return { defect, warnings: [...(this.marks.checked.get(store.pathOf(snapshot)) ?? [])] };
  }

  /** See `snapshot.test`. */
  async testOnce(sha256: string): Promise<StoredSnapshot> {
    const store = await this.store();
    const snapshot = await store.require(sha256);
    const { etcd } = await findRestoreTool(this.host);
    if (await store.isTestedWith(snapshot, etcd.version.text)) return snapshot;
    return this.task.run('testing a snapshot', () =>
      this.testRestore(store, snapshot, this.host.config.etcdBinary),
    );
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
    // Finding a snapshot reads the metadata of all of them, which takes longer than a chunk.
    const known = offset > 0 && this.isBeingRead(sha256) ? this.lastRead?.snapshot : undefined;
    const snapshot = known ?? (await store.require(sha256));
    this.lastRead = { snapshot, atMs: this.host.clock.monotonicMs() };
    const attachment = await this.host.files.readRange(
      store.pathOf(snapshot),
      offset,
      fileChunkBytesMax,
      Buffer.allocUnsafe(fileChunkBytesMax),
    );
    return { bytes: snapshot.bytes, attachment };
  }

  async forget(sha256: string): Promise<{ removed: boolean }> {
    const store = await this.store();
    return this.task.run('removing a snapshot', async () => {
      await this.host.files.remove(partialUploadPath(store.uploadDir, sha256));
      const snapshot = await store.find(sha256);
      // An uploaded file can be identical to a scheduled snapshot, which only the retention policy deletes.
      if (snapshot?.origin !== 'received') return { removed: false };
      const removed = await store.owns(snapshot);
      await store.remove(snapshot);
      return { removed };
    });
  }

  /**
   * Verifies a stored snapshot's checksum and restores the snapshot to `dataDir`. If the snapshot is missing or
   * corrupt, throws a Fault without creating the directory.
   */
  async restore(sha256: string, order: RestoreDataDirRequest): Promise<void> {
    const store = await this.store();
    const snapshot = await store.require(sha256);
    const file = store.pathOf(snapshot);
    await store.verifyStored(snapshot);
    this.restoring = `${order.dataDir}.part`;
    try {
      const isShared = !(await store.owns(snapshot));
      await restoreSnapshot(this.host, {
        ...order,
        file,
        checksum: snapshot.seal,
        ...(isShared && { isShared }),
      });
    } finally {
      this.restoring = undefined;
    }
  }

  /** Takes and verifies a scheduled snapshot; see `takeScheduledSnapshot`. */
  async takeScheduled(options: SnapshotTestOptions): Promise<StoredSnapshot> {
    const store = await this.store();
    return this.task.run('taking a snapshot', () => takeScheduledSnapshot(this.host, store, options));
  }

  /** Repeats the interrupted test of a scheduled snapshot. */
  testScheduled(snapshot: StoredSnapshot, options: SnapshotTestOptions): Promise<StoredSnapshot> {
    return this.withTestDirectory('testing a snapshot', (store) =>
      testScheduledSnapshot(this.host, store, snapshot, options),
    );
  }

  /** Runs a task that uses the directory of the test restores, and then removes its files and processes. */
  async withTestDirectory<T>(what: string, act: (store: SnapshotStore) => Promise<T>): Promise<T> {
    const store = await this.store();
    return this.task.run(what, async () => {
      await store.prepare();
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

  /** Returns the path of a stored snapshot, or undefined if it is missing, wrong or damaged. */
  async locate(sha256: string): Promise<string | undefined> {
    const store = await this.store();
    const snapshot = (await store.listUnmarked()).find((each) => each.sha256 === sha256);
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
    const spec = await store.spec();
    const layout = await this.layouts.of(spec, files);
    return new SnapshotStore(files, spec?.snapshots?.dir ?? paths.snapshotsDir, this.marks, layout);
  }

  /** Adds a completely transferred file to the store. A corrupt file is deleted so that a retry does not reuse it. */
  async acceptReceived(
    store: SnapshotStore,
    sha256: string,
    digest?: SnapshotDigestResult,
  ): Promise<StoredSnapshot> {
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
      return await store.add(part, about, sha256, digest);
    } catch (error) {
      if (!(error instanceof Fault)) throw error;
      // A failed cleanup must not mask the reason for the rejection.
      await files.remove(part).catch(ignoreErrors(FileError));
      throw damagedCopyFault(error);
    }
  }

  private async requireIntact(store: SnapshotStore, sha256: string): Promise<StoredSnapshot> {
    const known = await store.find(sha256);
    if (known === undefined) return this.acceptReceived(store, sha256);
    const isUploaded = await this.host.files.exists(partialUploadPath(store.uploadDir, sha256));
    if (isUploaded && (await store.markOf(known))?.kind === 'altered')
      return this.acceptReceived(store, sha256);
    await store.verifyStored(known);
    return known;
  }

  private async testRestore(
    store: SnapshotStore,
    snapshot: StoredSnapshot,
    etcdBinary: string,
  ): Promise<StoredSnapshot> {
    const { host } = this;
    await store.prepare();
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
