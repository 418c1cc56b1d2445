/** Defines when snapshots or uploads are overdue, for `status`, the metrics and the webhook. */

export interface BackupHistory {
  readonly graceMs: number;
  /** The age of the newest known backup. Infinite if there is none. */
  readonly newestMs: number;
  /** False if an agent that was not asked, or did not respond, may have a newer backup. */
  readonly isComplete: boolean;
  /** The time since the configuration last changed. The schedule has been in effect for at least this long. */
  readonly unchangedMs: number;
  /** How long an agent has been trying without success, or 0. */
  readonly failingMs: number;
  /** Without any verified backup, one failed attempt is enough. */
  readonly hasFailedAttempt?: boolean;
}

/** Backups are overdue if the whole grace period is known to have passed with failures or without a backup. */
export function isBackupOverdue(history: BackupHistory): boolean {
  const { graceMs, newestMs, isComplete, unchangedMs, failingMs } = history;
  if (history.hasFailedAttempt && isComplete && newestMs === Number.POSITIVE_INFINITY) return true;
  return failingMs > graceMs || (isComplete && Math.min(newestMs, unchangedMs) > graceMs);
}
