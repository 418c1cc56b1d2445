/** Finds a snapshot in any of this host's directories. One that cannot be read does not hide the others. */

import { FileError, type Files, ignoreErrors } from '@etcd-agent/platform';
import { Fault, type StoredSnapshot } from '@etcd-agent/protocol';
import { partialUploadPath } from '../../../host/file-upload.js';
import type { SnapshotStore } from '../snapshot-store.js';
import type { WorkDirectories } from './work-directories.js';

export interface FoundSnapshot {
  readonly store: SnapshotStore;
  readonly snapshot: StoredSnapshot;
}

export class SnapshotFinder {
  constructor(
    private readonly files: Files,
    private readonly work: Pick<WorkDirectories, 'all' | 'local'>,
  ) {}

  find(sha256: string): Promise<FoundSnapshot | undefined> {
    return this.require(sha256).catch(ignoreErrors(Fault, FileError));
  }

  /** Throws the error of the snapshot directory, which is searched last. */
  async require(sha256: string): Promise<FoundSnapshot> {
    let failure: unknown;
    for (const store of await this.work.all()) {
      try {
        return { store, snapshot: await store.require(sha256) };
      } catch (error) {
        if (!(error instanceof Fault || error instanceof FileError)) throw error;
        failure = error;
      }
    }
    throw failure;
  }

  /** Lists this node's snapshots. */
  async list(scope: 'all' | 'local' = 'all'): Promise<FoundSnapshot[]> {
    const found: FoundSnapshot[] = [];
    for (const store of await this.work[scope]())
      for (const snapshot of (await store.list().catch(ignoreErrors(FileError))) ?? [])
        found.push({ store, snapshot });
    return found;
  }

  /** Returns the store to which a file is being uploaded. */
  async findUpload(sha256: string): Promise<SnapshotStore | undefined> {
    for (const store of await this.work.all())
      if (await this.files.exists(partialUploadPath(store.uploadDir, sha256)).catch(ignoreErrors(FileError)))
        return store;
    return undefined;
  }
}
