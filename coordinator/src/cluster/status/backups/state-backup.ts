/** Determines whether the bucket has the current state, from local files only. */

import { refusalAdvice } from '../../../base/advice/refusals.js';
import { destinationDigest, noDestination, readBackupKey } from '../../../store/state/backup-key.js';
import { readBackupReceipt } from '../../../store/state/backup-receipt.js';
import { stateDigest } from '../../../store/state/state-digest.js';
import { readDigestedFiles } from '../../../store/state/state-files.js';
import { readLostClusterRecord } from '../../record/bootstrapped-record.js';
import type { Cluster } from '../../record/open-cluster.js';

export interface StateBackupStatus {
  /** `noKey` means that `backup init` has not run, and `suspended` that the cluster is being rebuilt. */
  readonly state: 'current' | 'pending' | 'noKey' | 'suspended';
  /** The time of the last upload from this copy of the state directory. */
  readonly uploadedAt: string | null;
  readonly error: string | null;
  /** Whether the destination has changed since the recovery file was written. */
  readonly recoveryFileOutdated: boolean;
  /** Set if the recovery file was written before the topology had a bucket. */
  readonly recoveryFileLacksBucket?: true;
}

/** Returns undefined if the topology has no S3 destination. */
export async function stateBackupStatus({
  state,
  topology,
}: Cluster): Promise<StateBackupStatus | undefined> {
  const settings = topology.snapshots?.s3;
  if (settings === undefined) return undefined;
  const [key, receipt, lost] = await Promise.all([
    readBackupKey(state),
    readBackupReceipt(state),
    readLostClusterRecord(state),
  ]);
  const details = {
    uploadedAt: receipt.uploads.at(-1) ?? null,
    error: receipt.error ?? null,
    recoveryFileOutdated: key?.destination !== undefined && key.destination !== destinationDigest(settings),
    ...(key?.destination === noDestination && { recoveryFileLacksBucket: true as const }),
  };
  if (key === undefined) return { state: 'noKey', ...details };
  if (lost !== undefined) return { state: 'suspended', ...details };
  const isCurrent = receipt.sha256 === stateDigest(await readDigestedFiles(state));
  return { state: isCurrent ? 'current' : 'pending', ...details };
}

export function outdatedRecoveryFile(status: StateBackupStatus): { cause: string; next: string } {
  return status.recoveryFileLacksBucket
    ? { cause: 'the recovery file does not name the bucket', ...refusalAdvice.addDestinationToRecoveryFile() }
    : { cause: 'the recovery file names the previous S3 destination', ...refusalAdvice.rotateRecoveryFile() };
}

export function stateBackupLine({ state, uploadedAt, error }: StateBackupStatus): string {
  const last = uploadedAt === null ? '' : `; last upload ${uploadedAt}`;
  switch (state) {
    case 'current':
      return `state backup: ${uploadedAt === null ? 'unchanged since the import' : `up to date${last}`}`;
    case 'pending':
      return `state backup: PENDING${last}${error === null ? '' : `; ${error}`}`;
    case 'noKey':
      return 'state backup: off, because there is no recovery file';
    case 'suspended':
      return 'state backup: suspended until the data is restored';
  }
}
