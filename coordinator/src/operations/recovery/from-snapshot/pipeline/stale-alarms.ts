/**
 * Disarms stale alarms after a restore. A snapshot includes any alarms that were active when it was taken. These alarms
 * would block writes indefinitely, even though the members that raised them no longer exist. Disarming them is safe
 * because etcd raises a new alarm if the cause persists.
 */
import { type Alarm, EtcdError } from '@etcd-agent/etcd';
import { observeUntil } from '@etcd-agent/platform';
import { system } from '../../../../base/system.js';
import { etcdNetwork } from '../../../../cluster/members/etcd-network.js';
import type { AdminCredentials } from '../../../../cluster/members/probe-members.js';

const attemptMsMax = 2_000;
/**
 * How long to wait for the new members to elect a leader. A timeout is ignored here and left for the subsequent health
 * check to report.
 */
const waitMsMax = 30_000;
const retryMs = 50;

/** Disarms stale alarms using the first endpoint that responds. Returns the disarmed alarms. */
export async function disarmStaleAlarms(
  endpoints: readonly string[],
  credentials: AdminCredentials,
  memberIds: readonly string[],
): Promise<readonly Alarm[]> {
  let tries = 0;
  const disarmed = await observeUntil(
    () => disarmThrough(endpoints[tries++ % endpoints.length]!, credentials, memberIds),
    (alarms) => alarms !== undefined,
    { clock: system.clock, everyMs: retryMs, untilMs: system.clock.monotonicMs() + waitMsMax },
  );
  return disarmed ?? [];
}

/** Disarms the stale alarms through one endpoint and returns them. Returns undefined if a request fails. */
async function disarmThrough(
  endpoint: string,
  credentials: AdminCredentials,
  memberIds: readonly string[],
): Promise<readonly Alarm[] | undefined> {
  const admin = await etcdNetwork.connectEtcd({ endpoint, ...credentials, deadlineMs: attemptMsMax });
  try {
    const stale = (await admin.alarms()).filter(({ memberId }) => !memberIds.includes(memberId));
    for (const alarm of stale) await admin.disarm(alarm);
    return stale;
  } catch (error) {
    if (error instanceof EtcdError) return undefined;
    throw error;
  } finally {
    admin.close();
  }
}
