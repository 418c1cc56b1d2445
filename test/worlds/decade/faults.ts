/** The faults of a decade. `clearFaults` ends them, but cleans up nothing. */
import type { BackupHost } from './backup-host.js';
import { type DecadeWorld, dayMs, GiB } from './world.js';

type Fault = (host: BackupHost, world: DecadeWorld) => void;

const skew =
  (days: number): Fault =>
  ({ clock }) => {
    clock.skewMs = days * dayMs;
  };

export const backupFaults: Readonly<Record<string, Fault>> = {
  'clock a year ahead': skew(365),
  'clock a year behind': skew(-365),
  'clock three days ahead': skew(3),
  'clock three days behind': skew(-3),
  'full disk'(host) {
    host.foreignBytes = 1_000 * GiB;
  },
  'nearly full disk'(host, { dbSizeBytes }) {
    host.foreignBytes = Math.max(0, host.disk.freeBytes - dbSizeBytes);
  },
  'write burst'(_, world) {
    world.logBytes = 6 * GiB;
  },
  'no bucket'(_, world) {
    world.isBucketUp = false;
  },
  'no coordinator'(_, world) {
    world.isCoordinatorUp = false;
  },
  'interrupted restore'({ disk }, { nowMs, dbSizeBytes }) {
    disk.write(`/snapshots/.etcd-agent-work/incoming/${nowMs}.part`, Math.min(dbSizeBytes, disk.freeBytes));
  },
  'interrupted replay'({ disk, newest }, { nowMs, dbSizeBytes }) {
    if (disk.freeBytes < 2 * dbSizeBytes) return;
    const name = `replayed-${nowMs}.snapshot`;
    const metadata = { ...newest, name: `${name}.db`, sha256: 'f'.repeat(64), origin: 'received' };
    disk.write(`/snapshots/${name}.db`, newest!.bytes);
    disk.write(`/snapshots/${name}.json`, 500, JSON.stringify(metadata));
  },
  repair({ disk, repairs, clock }, { nowMs, dbSizeBytes }) {
    const path = `/etcd/data.quarantine-${nowMs}`;
    disk.write(`${path}/member/snap/db`, Math.min(dbSizeBytes, disk.freeBytes));
    repairs.push({ quarantines: [path], endedAt: clock.now().toISOString() });
  },
};

export function clearFaults(host: BackupHost, world: DecadeWorld): void {
  host.clock.skewMs = 0;
  host.foreignBytes = 0;
  world.logBytes = GiB / 4;
  world.isBucketUp = true;
  world.isCoordinatorUp = true;
}
