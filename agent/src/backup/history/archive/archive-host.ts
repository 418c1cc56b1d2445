/** The archive worker's external dependencies. worker.ts supplies the real ones, and the simulation its own. */

import type { Clock, Files } from '@etcd-agent/platform';
import type { UploadWorkerConfig } from '../../uploads/credentials.js';

export interface ArchiveHost {
  readonly clock: Clock;
  readonly files: Files;
  readonly openBucket: (config: UploadWorkerConfig, cluster: string) => Promise<LogBucket>;
}

/** One cluster's log in a bucket. */
export interface LogBucket {
  /** Rejects if another cluster uses the prefix. */
  claim(): Promise<void>;
  /** Encrypts and stores a segment. `key` is relative to the log's prefix. */
  put(key: string, data: Uint8Array): Promise<void>;
}
