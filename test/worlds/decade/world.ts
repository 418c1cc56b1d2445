/** The state that the hosts of a simulated decade share, and the production code that they run. */
import { loadBackupCore } from '@etcd-agent/agent';
import { loadBackupStatus } from '@etcd-agent/coordinator';

export const agentModules: Awaited<ReturnType<typeof loadBackupCore>> = await loadBackupCore();
export const coordinatorModules: Awaited<ReturnType<typeof loadBackupStatus>> = await loadBackupStatus();

export const GiB: number = 1024 ** 3;
export const dayMs = 86_400_000;
export const epochMs: number = Date.UTC(2027, 0, 1);
export const snapshotPolicy = {
  everyMs: dayMs,
  keep: 4,
  maxAgeMs: 30 * dayMs,
  minFreeBytes: GiB,
  continuous: true,
} as const;

export class DecadeWorld {
  /** The true time since the start. It is also the cluster's revision and raft index, so a backup shows its true age. */
  nowMs = 0;
  dbSizeBytes = 0;
  /** The size of the log that each tick adds. */
  logBytes = 0;
  isBucketUp = true;
  isCoordinatorUp = true;
  bucket: Parameters<typeof agentModules.remoteSnapshotsToPrune>[0] = [];
}
