/** A client for etcd's authentication API that is safe to use while members run different versions. */
import { type AccessClient, connectAccess, EtcdError } from '@etcd-agent/etcd';
import { refusals } from '../../base/advice/refusals.js';
import { etcdFailure } from './etcd-failure.js';
import { healthyMember, type Maintenance } from './open-maintenance.js';
import { oldestRunning } from './plan/versions.js';

const callMsMax = 10_000;

export async function withAccess<T>(
  { observe, credentials, record }: Maintenance,
  act: (access: AccessClient) => Promise<T>,
): Promise<T> {
  const state = await observe();
  const access = await connectAccess(
    { endpoint: healthyMember(state).endpoint, ...credentials, deadlineMs: callMsMax },
    oldestRunning(state.members, record.etcdVersion),
  );
  try {
    return await act(access);
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    throw etcdFailure(error, "etcd's access control cannot be asked or changed", refusals.clusterUnhealthy());
  } finally {
    access.close();
  }
}
