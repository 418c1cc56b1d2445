/** Refusals before, during and after a restore, or its undoing. */
import { adviceOn } from '../advice.js';
import { coordinator, storedCommand } from '../coordinator.js';
import type { About } from '../row.js';
import { bootstrapRefusals } from './bootstrap.js';
import { stateRefusals } from './state.js';

/** The option that leaves a node out of a restore; `recover` has its own, and `apply` has none. */
export type LeaveOut = '--without' | '--give-up' | undefined;

/** A node that is in the way. */
type InTheWay = { readonly node: string; readonly leaveOut: LeaveOut };

const orWithout = ({ node, leaveOut }: InTheWay, remark = '') =>
  leaveOut === undefined ? '' : `; or go on without it${remark}: ${leaveOut} ${node}`;

export const restoreRefusals = {
  noSnapshotNamed: () => ({
    next: `${coordinator()} restore FILE (${coordinator()} snapshot list shows what there is), or ${coordinator()} restore --resume`,
  }),
  nodeSilent: ({ node, leaveOut }: InTheWay) => ({
    next: `bring ${node} back${orWithout({ node, leaveOut }, ', and it rejoins later')}`,
  }),
  nodeNotConfigured: ({ node, leaveOut }: InTheWay) => ({
    next: `${coordinator()} bootstrap${orWithout({ node, leaveOut })}`,
  }),
  dataOfAnother: ({ node, dataDir, leaveOut }: InTheWay & { dataDir: string }) => ({
    next: `${bootstrapRefusals.foreignData({ node, dataDir }).next}${orWithout({ node, leaveOut })}`,
  }),
  otherFileSystem: ({ node }: About) => ({
    next: adviceOn('otherDisk', { node }).next.join('\n'),
  }),
  noSpaceToRestore: ({ node }: About) => ({
    next: `make room on ${node}; nothing of the former data is deleted for it`,
  }),
  noSuchNodeToLeaveOut: ({ nodes }: { nodes: readonly string[] }) => ({
    next: `name one of ${nodes.join(', ')}`,
  }),
  noNodeLeft: ({ leaveOut, unwanted }: { leaveOut: LeaveOut; unwanted: readonly string[] }) => ({
    next: `name fewer with ${leaveOut}${unwanted.length > 0 ? `; removed on purpose: ${unwanted.join(', ')}` : ''}`,
  }),
  snapshotAfterUpgrade: () => ({
    cause:
      'returning to an older etcd requires a snapshot from before the upgrade; to keep the newer etcd, name it in etcd.install and apply the topology',
    next: `${coordinator()} snapshot list`,
  }),
  noCompleteLog: () => ({
    cause: 'the data is still on each host, next to its data directory',
    next: `correct the errors above; or, if the data is damaged: ${coordinator()} restore FILE`,
  }),
  undoAfterMove: () => ({ next: `${coordinator()} snapshot list; ${coordinator()} restore FILE` }),
  snapshotOverQuota: ({ bytes }: { bytes: number }) => ({
    next: `${coordinator()} quota set ${Math.ceil(bytes / 1024 ** 3) + 1}GiB`,
  }),
  noChecksum: () => ({ next: 'use a snapshot; or, where this is all there is: --skip-hash-check' }),
  revisionNotRaised: () => ({ next: 'leave --bump-revision out' }),
  testRestoresDiffer: () => ({ next: `${coordinator()} check   # compares the etcds of the nodes` }),
  restoredKeysDiffer: () => ({
    cause: 'a disk, or the restore, has damaged the data of one of them',
    next: `${coordinator()} restore undo`,
  }),
  /** After what else there is to do about the step that failed. */
  restoreStopped: ({ command, canTakeBack }: { command: string; canTakeBack: boolean }) => ({
    next: `then: ${storedCommand(command)}${canTakeBack ? `\nor take it back: ${coordinator()} restore undo` : ''}`,
  }),
  formerDataGone: () => ({
    next: `what was moved aside is gone on the others: a snapshot is what is left (${coordinator()} snapshot list; ${coordinator()} restore FILE)`,
  }),
  noRestoreRecorded: () => ({
    cause: 'there was no restore, or this state is a copy that was made before it',
    ...stateRefusals.stateOlder(),
  }),
};
