/** Receives snapshots into a working directory. */

import type { SnapshotDigestResult } from '@etcd-agent/etcd';
import { FileError, ignoreErrors, syncFile } from '@etcd-agent/platform';
import { type BinaryChunk, Fault, fileChunkBytesMax, type StoredSnapshot } from '@etcd-agent/protocol';
import type { AgentHost } from '../../../host/agent-host.js';
import {
  beginUpload,
  partialUploadPath,
  receiveUploadChunk,
  type UploadMetadata,
} from '../../../host/file-upload.js';
import { findRestoreTool } from '../../../member/binary/restore-tool.js';
import { restoreBytes } from '../restore-snapshot.js';
import { damagedCopyFault, type SnapshotStore } from '../snapshot-store.js';
import type { SnapshotFinder } from './snapshot-finder.js';
import type { WorkDirectories } from './work-directories.js';

/** Size of one WAL segment. A restore needs this much disk space in addition to the size of the database. */
const walBytes = 64 * 1024 ** 2;
/** Bounds the unwritten data that could delay etcd's syncs. The checksum detects a part that a power cut has lost. */
const syncEveryBytes = 32 * fileChunkBytesMax;

/** Call its methods within `Snapshots.task`. */
export class SnapshotReceiver {
  private current: (UploadMetadata & { readonly store: SnapshotStore }) | undefined;

  constructor(
    private readonly host: AgentHost,
    private readonly work: WorkDirectories,
    private readonly finder: SnapshotFinder,
  ) {}

  /** Checks that this host can store and restore the file. `received` is the size of an earlier partial copy. */
  async begin({ sha256, bytes }: UploadMetadata): Promise<{ store: SnapshotStore; received: number }> {
    const { files } = this.host;
    await findRestoreTool(this.host);
    const store = await this.work.choose({ bytes: bytes + restoreBytes(bytes) });
    await this.discard(sha256, store);
    this.current = { sha256, bytes, store };
    const purpose = { verb: 'restore', bytes: bytes + walBytes };
    const received = await beginUpload(files, store.uploadDir, { sha256, bytes }, purpose);
    // The file shows a restarted agent which directory was chosen.
    if (received === 0)
      await files.writeAtomic(partialUploadPath(store.uploadDir, sha256), '', {
        mode: 0o600,
        volatile: true,
      });
    return { store, received };
  }

  /** `bytes` is 0 if a previous agent process began the upload. */
  async append(piece: BinaryChunk): Promise<{ received: number; bytes: number }> {
    const current = this.current?.sha256 === piece.sha256 ? this.current : undefined;
    const { uploadDir } =
      current?.store ??
      (await this.finder.findUpload(piece.sha256)) ??
      (await this.work.choose({ bytes: 0 }));
    const received = await receiveUploadChunk(this.host.files, uploadDir, piece, syncEveryBytes);
    return { received, bytes: current?.bytes ?? 0 };
  }

  /** Stores a completely transferred file. A corrupt file is deleted so that a retry does not reuse it. */
  async accept(store: SnapshotStore, sha256: string, digest?: SnapshotDigestResult): Promise<StoredSnapshot> {
    const { files, clock } = this.host;
    const part = partialUploadPath(store.uploadDir, sha256);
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

  /** Deletes the partial copies of a file. The disk budget later deletes one that is out of reach. */
  async discard(sha256: string, except?: SnapshotStore): Promise<void> {
    for (const { uploadDir } of await this.work.all())
      if (uploadDir !== except?.uploadDir)
        await this.host.files.remove(partialUploadPath(uploadDir, sha256)).catch(ignoreErrors(FileError));
  }
}
