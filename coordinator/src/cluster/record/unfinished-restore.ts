/** Determines how an interrupted restore or recovery is resumed, and whether it can be undone. */
import type { ClusterOperation } from '@etcd-agent/protocol';
import type { ClusterRecord } from '../../store/state/records.js';
import type { StateDir } from '../../store/state/state-dir.js';
import { isOnNewHosts } from './cluster-record.js';

/**
 * The commands that resume an interrupted operation. The cluster record stores one of them, and nothing else in it
 * distinguishes a recovery from a restore, so these values are part of the stored format.
 */
export const resumeRestoreCommand = 'coordinator restore --resume';
export const resumeRecoverCommand = 'coordinator recover --resume';

/** Only a regular restore can be undone. Undoing a recovery would bring back a cluster that had lost quorum. */
export function canUndoOperation(
  { kind, command }: ClusterOperation,
  { undoes }: Pick<ClusterRecord, 'undoes'>,
): boolean {
  return kind === 'restore' && command !== resumeRecoverCommand && undoes === undefined;
}

/** Whether the operation in progress has no usable previous data, so that advice must not suggest `restore undo`. */
export async function isResumeOnly(state: StateDir, record: ClusterRecord | undefined): Promise<boolean> {
  if (record?.underWay === undefined) return false;
  return !canUndoOperation(record.underWay, record) || (await isOnNewHosts(state, record.underWay.id));
}
