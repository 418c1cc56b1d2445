/**
 * Fetches the alarm list when a member's status response includes an alarm. Older etcd versions omit alarms from that
 * response, so on those versions the agent polls the alarm list.
 */
import type { Alarm } from '@etcd-agent/etcd';
import { type Observation, readAlarms } from '../cluster/observe-cluster.js';

/** Alarm polling interval for etcd 3.3 and earlier. It is long because each poll writes to the raft log. */
const untoldMs = 60_000;
/** Polling interval while an alarm is active. Kept short so that the agent quickly detects when the alarm clears. */
const activeMs = 3_000;

export class AlarmReader {
  private last: { readonly atMs: number; readonly alarms: readonly Alarm[] } | undefined;

  async read({ endpoints }: Observation, nowMs: number): Promise<readonly Alarm[]> {
    const isActive = endpoints.some(
      ({ status }) => status?.errors.some((text) => text.includes('alarm:')) === true,
    );
    const isUntold = endpoints.some(
      ({ status }) => status !== undefined && /^3\.[0-3]\./.test(status.version),
    );
    if (!isActive && !isUntold) {
      this.last = undefined;
      return [];
    }
    if (this.last === undefined || nowMs - this.last.atMs >= (isActive ? activeMs : untoldMs))
      this.last = { atMs: nowMs, alarms: await readAlarms(endpoints) };
    return this.last.alarms;
  }

  forget(): void {
    this.last = undefined;
  }
}
