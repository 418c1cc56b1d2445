/** The messages between the agent and its archive worker. The worker does nothing between two rounds, except upload. */

import type { IndexRange, RevisionSample } from '@etcd-agent/etcd';
import type { ArchiveStatus } from '@etcd-agent/protocol';
import type { UploadWorkerConfig } from '../../uploads/credentials.js';
import type { BaseSnapshot } from './layout.js';

export interface ArchiveRound {
  /** These four stay the same for the life of a worker. */
  readonly logDir: string;
  readonly timelineDir: string;
  readonly history: string;
  readonly clusterId: string;
  readonly walDir: string;
  /** The samples since the previous round. */
  readonly samples: readonly RevisionSample[];
  /** The member's last known position. */
  readonly applied: { readonly index: number; readonly term: number };
  /** If false, no sample will follow, so entries must not wait for one. */
  readonly isSampling: boolean;
  /** Completes a segment even if it is not due. */
  readonly flush: boolean;
  readonly bases: readonly BaseSnapshot[];
  /** The archive pauses if less disk space than this is free. */
  readonly floorBytes: number;
  readonly upload: UploadRound | undefined;
}

export interface UploadRound {
  readonly config: UploadWorkerConfig;
  readonly cluster: string;
  readonly destination: string;
  readonly delayMs: number;
  /** The ranges that peers have confirmed. */
  readonly confirmed: readonly IndexRange[];
}

export interface ArchiveRoundResult {
  /** Every entry up to this index is archived or lost in a gap. */
  readonly archivedIndex: number;
  /** The archive has no gap after this index. */
  readonly unbrokenAfter: number;
  /** Set if the member's log contradicts the archive at this index. */
  readonly forkIndex?: number | undefined;
  readonly storedBytes: number;
  readonly hasUnwritten: boolean;
  /** Whether the WAL ends with writes that cannot be archived, because they are not known to be committed. */
  readonly hasUncommitted: boolean;
  /** The age of the oldest segment that is not in the bucket, or null if there is none. */
  readonly uploadLagMs: number | null;
  readonly upload: ArchiveStatus['upload'];
  readonly problem: ArchiveStatus['problem'];
  /** Describes the parts of the log that were lost since the previous round. */
  readonly losses: readonly string[];
}
