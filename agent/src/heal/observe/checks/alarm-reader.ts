/**
 * Fetches the alarm list when a member's status response includes an alarm. Older etcd versions omit alarms from that
 * response, so on those versions the agent polls the alarm list.
 */
import type { Alarm } from '@etcd-agent/etcd';
import { timers } from '@etcd-agent/protocol';
import { type ClusterObservation, readAlarms } from '../cluster/observe-cluster.js';

/** Polling interval while an alarm is active. Kept short so that the agent quickly detects when the alarm clears. */
const activeMs = 3_000;

export class AlarmReader {
  private last: { readonly atMs: number; readonly alarms: readonly Alarm[] } | undefined;

  async read(
    { endpoints }: ClusterObservation,
    nowMs: number,
    { skipsPoll = false } = {},
  ): Promise<readonly Alarm[]> {
    const isActive = endpoints.some(
      ({ status }) => status?.errors.some((text) => text.includes('alarm:')) === true,
    );
    const statusOmitsAlarms = endpoints.some(
      ({ status }) => status !== undefined && /^3\.[0-3]\./.test(status.version),
    );
    if (!isActive && (skipsPoll || !statusOmitsAlarms)) {
      this.last = undefined;
      return [];
    }
    if (this.last === undefined || nowMs - this.last.atMs >= (isActive ? activeMs : timers.alarmPollMs))
      this.last = { atMs: nowMs, alarms: await readAlarms(endpoints) };
    return this.last.alarms;
  }

  forget(): void {
    this.last = undefined;
  }
}
