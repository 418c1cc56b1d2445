/**
 * The files through which the systemd unit and the agent decide whether etcd may start on an unverified disk after a
 * boot. The unit's side is in etcd-unit.sh.
 */
import { dirname, join } from 'node:path';
import type { Files } from '../files/files.js';
import { type EtcdUnit, walDirectory } from './service-manager.js';

/** How long the first start after a boot waits for a working agent before etcd starts without one. */
export const agentGraceSeconds = 120;
/** An agent that has not answered a waiting start for this long is not working. A working one answers every 5 to 10 s. */
export const agentUnresponsiveSeconds = 30;

export function bootFilePaths(diskVerifiedFile: string) {
  const runDir = dirname(diskVerifiedFile);
  return {
    /** The uptime, in seconds, at which systemd first tried to start etcd. */
    firstAttempt: join(runDir, 'first-attempt'),
    /** The agent's answer to a waiting start. See `startVerdictText`. */
    verdict: join(runDir, 'start-verdict'),
    /** Exists from an unverified start until an agent has compared the member with the others. */
    unverified: join(runDir, 'unverified-start'),
  };
}

export interface StartVerdict {
  /** `refuse` fails the start. The others keep it pending, but only `wait` offers the operator an override. */
  readonly kind: 'wait' | 'repair' | 'refuse';
  readonly reason: string;
}

/** Two lines: `<kind> <sequence>` and the reason. The unit takes each new `sequence` as a sign of a working agent. */
export function startVerdictText({ kind, reason }: StartVerdict, sequence: number): string {
  return `${kind} ${sequence}\n${reason.replace(/\p{Cc}/gu, ' ')}\n`;
}

/**
 * Returns the content of the boot permit for the current data, or undefined if the WAL directory is missing. It consists
 * of the inodes of the data and WAL directories, so it does not cover an old copy under an empty mount point. Device
 * numbers are omitted because they can change at a reboot.
 */
export async function bootPermitText(
  files: Pick<Files, 'stat'>,
  unit: Pick<EtcdUnit, 'dataDir' | 'walDir'>,
): Promise<string | undefined> {
  const data = await files.stat(unit.dataDir);
  const wal = await files.stat(walDirectory(unit));
  return data.kind === 'directory' && wal.kind === 'directory' ? `${data.ino} ${wal.ino}\n` : undefined;
}
