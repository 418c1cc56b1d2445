/** The problems that the webhook reports. The type names are part of the message format and must not change. */

export const problemTypes = [
  'quorumLost',
  'nodeUnreachable',
  'repairBlocked',
  'alarmActive',
  'quotaFull',
  'lowDiskSpace',
  'restoreUnfinished',
  'rolledBack',
  'snapshotsOverdue',
  'uploadsFailing',
  'certificateExpiring',
] as const;
export type ProblemType = (typeof problemTypes)[number];

export interface Problem {
  /** The affected node. Omitted if the problem concerns the whole cluster. */
  readonly node?: string;
  readonly alarm?: string;
  readonly summary: string;
  readonly detail: string;
  /** A read-only command that explains the problem and prints the remedy. */
  readonly next: string;
  /** Limits the configured delay. */
  readonly delayMsMax?: number;
}

/** The current problems of one type. `unknown` neither reports nor resolves any. */
export type Check = readonly Problem[] | 'unknown';
