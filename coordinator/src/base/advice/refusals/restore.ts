/** Advice for errors in `restore` and `restore undo`. */
import { adviceOn } from '../advice.js';
import { coordinator, storedCommand } from '../coordinator.js';
import type { AdviceContext } from '../row.js';
import { bootstrapRefusals } from './bootstrap.js';

/**
 * The command-line option that excludes a node: `--without` for `restore`, or `--give-up` for `recover`. Undefined for
 * `apply`, which has no such option.
 */
export type ExcludeNodeOption = '--without' | '--give-up' | undefined;

/** A node that blocks the restore. */
type InTheWay = { readonly node: string; readonly leaveOut: ExcludeNodeOption };

const orWithout = ({ node, leaveOut }: InTheWay, remark = '') =>
  leaveOut === undefined ? '' : `; or continue without it${remark}: ${leaveOut} ${node}`;

export const restoreRefusals = {
  noSnapshotNamed: () => ({
    next: `${coordinator()} restore FILE (see ${coordinator()} snapshot list), or ${coordinator()} restore --resume`,
  }),
  nodeSilent: ({ node, leaveOut }: InTheWay) => ({
    next: `bring ${node} back${orWithout({ node, leaveOut }, ' and let it rejoin later')}`,
  }),
  nodeNotConfigured: ({ node, leaveOut }: InTheWay) => ({
    next: `${coordinator()} bootstrap${orWithout({ node, leaveOut })}`,
  }),
  dataOfAnother: ({ node, dataDir, leaveOut }: InTheWay & { dataDir: string }) => ({
    next: `${bootstrapRefusals.foreignData({ node, dataDir }).next}${orWithout({ node, leaveOut })}`,
  }),
  otherFileSystem: ({ node }: AdviceContext) => ({
    next: adviceOn('otherDisk', { node }).next.join('\n'),
  }),
  noSpaceToRestore: ({ node }: AdviceContext) => ({
    next: `free up disk space on ${node}; a restore keeps the existing data on disk alongside the restored copy`,
  }),
  noSuchNodeToLeaveOut: ({ nodes }: { nodes: readonly string[] }) => ({
    next: `specify one of ${nodes.join(', ')}`,
  }),
  noNodeLeft: ({ leaveOut, unwanted }: { leaveOut: ExcludeNodeOption; unwanted: readonly string[] }) => ({
    next: `exclude fewer nodes with ${leaveOut}${unwanted.length > 0 ? `; removed by an operator: ${unwanted.join(', ')}` : ''}`,
  }),
  snapshotAfterUpgrade: () => ({
    cause:
      'downgrading etcd requires a snapshot from before the upgrade; to keep the newer etcd, set it in etcd.install and apply the topology',
    next: `${coordinator()} snapshot list`,
  }),
  noCompleteLog: () => ({
    cause: 'the data was moved aside, not deleted; it is next to the data directory on each host',
    next: `correct the errors above; or, if the data is damaged: ${coordinator()} restore FILE`,
  }),
  undoAfterMove: () => ({ next: `${coordinator()} snapshot list; ${coordinator()} restore FILE` }),
  snapshotOverQuota: ({ bytes }: { bytes: number }) => ({
    next: `${coordinator()} quota set ${Math.ceil(bytes / 1024 ** 3) + 1}GiB`,
  }),
  noChecksum: () => ({ next: 'use a snapshot; if this file is your only copy, pass --skip-hash-check' }),
  revisionNotRaised: () => ({ next: 'omit --bump-revision' }),
  testRestoresDiffer: () => ({ next: `${coordinator()} check   # compares etcd versions across nodes` }),
  restoredKeysDiffer: () => ({
    cause: "a disk fault or the restore corrupted one member's data",
    next: `${coordinator()} restore undo`,
  }),
  /** Explains how to resume or roll back a failed restore. This is printed after any advice specific to the failed step. */
  restoreStopped: ({
    command,
    canTakeBack,
    undoWithout = [],
  }: {
    command: string;
    canTakeBack: boolean;
    undoWithout?: readonly string[];
  }) => ({
    next: [
      `then: ${storedCommand(command)}`,
      ...(canTakeBack ? [`or roll back: ${coordinator()} restore undo`] : []),
      ...(undoWithout.length > 0
        ? [`or finish the rollback now: ${coordinator()} restore undo --without ${undoWithout.join(' ')}`]
        : []),
    ].join('\n'),
  }),
  formerDataGone: () => ({
    next: `the other nodes no longer have the previous data, so restore a snapshot instead (${coordinator()} snapshot list; ${coordinator()} restore FILE)`,
  }),
  noRestoreRecorded: () => ({
    cause: 'no restore was run, it has already been undone, or this copy of the state directory predates it',
    next: `${coordinator()} audit list`,
  }),
};
