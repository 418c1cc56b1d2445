/** The state that the hosts of a simulated decade share, and the production code that they run. */
import { backupCore } from '@etcd-agent/agent';
import { backupStatus } from '@etcd-agent/coordinator';

export const agent: Awaited<ReturnType<typeof backupCore>> = await backupCore();
export const coordinator: Awaited<ReturnType<typeof backupStatus>> = await backupStatus();

export const GiB: number = 1024 ** 3;
export const dayMs = 86_400_000;
export const epochMs: number = Date.UTC(2027, 0, 1);
export const policy = {
  everyMs: dayMs,
  keep: 4,
  maxAgeMs: 30 * dayMs,
  minFreeBytes: GiB,
  continuous: true,
} as const;

export class World {
  /** The true time since the start. It is also the cluster's revision and raft index, so a backup shows its true age. */
  nowMs = 0;
  dbSizeBytes = 0;
  /** The size of the log that each tick adds. */
  logBytes = 0;
  isBucketUp = true;
  isCoordinatorUp = true;
  bucket: Parameters<typeof agent.remoteSnapshotsToPrune>[0] = [];
}
