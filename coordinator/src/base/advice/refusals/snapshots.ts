/** Refusals about snapshots: taking them, and files that are none. */
import { coordinator } from '../coordinator.js';
import type { About } from '../row.js';

export const snapshotRefusals = {
  noSuchSnapshot: () => ({ next: `${coordinator()} snapshot list` }),
  snapshotDamaged: () => ({
    next: `another copy of it, or another snapshot: ${coordinator()} snapshot list`,
  }),
  snapshotTooNew: ({ theirs, ours }: { theirs: string; ours: string }) => ({
    cause: 'an older etcd does not know all that a newer one writes',
    next: `a snapshot of etcd ${ours} or older; or hosts with etcd ${theirs}`,
  }),
  snapshotNotSent: () => ({
    next: `${coordinator()} status; then the same command again, or another member with --from NODE`,
  }),
  snapshotCutShort: () => ({
    next: 'run the same command again; if it comes again, name another member with --from NODE',
  }),
  diskFullHere: ({ directory }: { directory: string }) => ({
    next: `make room (df ${directory}), or name a file on another disk`,
  }),
  onlyOutOfTouch: ({ node }: About) => ({
    next: [
      `${coordinator()} status`,
      `what one member has all the same: ${coordinator()} snapshot save --from ${node}`,
    ].join('\n'),
  }),
};
