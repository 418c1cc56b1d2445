/**
 * A snapshot brings the alarms along that were active when it was saved, of members that the restored cluster does not have. They would
 * refuse its writes for ever: nobody is there to whom they apply. Where etcd still has a reason, it raises its own.
 */
import { type Alarm, connectEtcd, EtcdError } from '@etcd-agent/etcd';
import { observeUntil, systemClock } from '@etcd-agent/platform';
import type { AdminCredentials } from '../../cluster/core/probe-members.js';

const tryMsMax = 2_000;
/** Members that have just been started elect a leader within this time, or whoever verifies them says why not. */
const waitMsMax = 30_000;
const againMs = 250;

/** Disarms them through whichever endpoint answers, and returns which they were. */
export async function disarmFormerAlarms(
  endpoints: readonly string[],
  credentials: AdminCredentials,
  memberIds: readonly string[],
): Promise<readonly Alarm[]> {
  let tries = 0;
  const disarmed = await observeUntil(
    () => disarmThrough(endpoints[tries++ % endpoints.length]!, credentials, memberIds),
    (alarms) => alarms !== undefined,
    { clock: systemClock, everyMs: againMs, untilMs: systemClock.monotonicMs() + waitMsMax },
  );
  return disarmed ?? [];
}

/** Undefined where the endpoint does not answer. */
async function disarmThrough(
  endpoint: string,
  credentials: AdminCredentials,
  memberIds: readonly string[],
): Promise<readonly Alarm[] | undefined> {
  const admin = await connectEtcd({ endpoint, ...credentials, deadlineMs: tryMsMax });
  try {
    const former = (await admin.alarms()).filter(({ memberId }) => !memberIds.includes(memberId));
    for (const alarm of former) await admin.disarm(alarm);
    return former;
  } catch (error) {
    if (error instanceof EtcdError) return undefined;
    throw error;
  } finally {
    admin.close();
  }
}
