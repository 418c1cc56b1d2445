/**
 * Fetches the cluster's alarms when a member status reports one, and polls for them on servers that are too old to do
 * so.
 */
import type { Alarm } from '@etcd-agent/etcd';
import { type Observation, readAlarms } from './observe-cluster.js';

/** Polling interval before etcd 3.4, whose status omits alarms. It is long because listing alarms costs a write. */
const untoldMs = 60_000;
/** Polling interval while an alarm is active, so that the agent notices quickly when it clears. */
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
