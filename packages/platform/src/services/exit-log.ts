/**
 * How etcd's recent runs ended. systemd forgets that at the next start, which may come before the agent's next poll, so the
 * unit's stop hooks append it to a file in the run directory.
 */

import { dirname, join } from 'node:path';

export interface ServiceExit {
  /** On the wall clock. */
  readonly atMs: number;
  /** `stop` and `agentStop` are requests, which precede the exit itself. */
  readonly kind: 'stop' | 'agentStop' | 'outOfMemory' | 'signalled' | 'exited';
  /** The signal's name or the exit code. Empty if unknown. */
  readonly status: string;
}

export const serviceExitsMax = 20;

export function exitLogFile(diskVerifiedFile: string): string {
  return join(dirname(diskVerifiedFile), 'exits');
}

/** A line has the time in seconds, and then `stop` or systemd's SERVICE_RESULT, EXIT_CODE and EXIT_STATUS. */
export function parseExitLog(text: string): ServiceExit[] {
  return text.split('\n').flatMap((line): ServiceExit | [] => {
    const [seconds, result, code, status = ''] = line.split(' ');
    const atMs = Math.round(Number(seconds) * 1_000);
    if (!(atMs > 0) || result === undefined) return [];
    if (result === 'stop') return { atMs, kind: 'stop', status: '' };
    if (result === 'oom-kill') return { atMs, kind: 'outOfMemory', status: '' };
    return code === 'exited'
      ? { atMs, kind: 'exited', status }
      : { atMs, kind: 'signalled', status: `SIG${status}` };
  });
}
