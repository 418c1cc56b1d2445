/**
 * Sends a membership change to each healthy voter in turn until one accepts it. A request with an unknown outcome is
 * not retried, because the next poll of the cluster will show whether it took effect.
 */
import { agentKeyPrefix, type EtcdAdmin, EtcdError, type Member, type MemberId } from '@etcd-agent/etcd';
import type { EndpointObservation } from '../observe/cluster/observe-cluster.js';

/**
 * Returns a client for each healthy voter, excluding the member ID passed as `but`. The leader comes first because it
 * has the most accurate view of which members are connected.
 */
export function healthyVotersExcept(
  endpoints: readonly EndpointObservation[],
  members: readonly Member[],
  but: MemberId | undefined,
): readonly EtcdAdmin[] {
  const usable = endpoints.filter(
    (
      each,
    ): each is EndpointObservation & {
      admin: EtcdAdmin;
      status: NonNullable<EndpointObservation['status']>;
    } =>
      each.admin !== undefined &&
      each.list !== undefined &&
      each.status !== undefined &&
      each.status.memberId !== but &&
      members.some(({ id, role }) => id === each.status!.memberId && role === 'voter'),
  );
  const leads = ({ status }: (typeof usable)[number]) => Number(status.leader === status.memberId);
  return [...usable].sort((a, b) => leads(b) - leads(a)).map(({ admin }) => admin);
}

/**
 * Returns the voters to contact when acquiring the lock. The local member may be about to stop, so it is used only if
 * no other voter is available.
 */
export function votersForLock(
  endpoints: readonly EndpointObservation[],
  members: readonly Member[],
  own: MemberId,
): readonly EtcdAdmin[] {
  const others = healthyVotersExcept(endpoints, members, own);
  return others.length > 0 ? others : healthyVotersExcept(endpoints, members, undefined);
}

/**
 * Calls each voter in turn and returns the first successful response. Tries the next voter only if the error is
 * specific to the member that was contacted.
 */
export async function tryEachVoter<T>(
  voters: readonly EtcdAdmin[],
  call: (admin: EtcdAdmin) => Promise<T>,
): Promise<T> {
  let last: unknown = new Error('no healthy voter is available');
  for (const admin of voters) {
    try {
      return await call(admin);
    } catch (error) {
      last = error;
      const mayTryNext =
        error instanceof EtcdError && (error.kind === 'unhealthyCluster' || error.kind === 'learner');
      if (!mayTryNext) throw error;
    }
  }
  throw last;
}

/**
 * Verifies that a member accepts writes by writing a test key, reading it back and deleting it. Falls back to a
 * linearizable read if writes are blocked by an alarm or by insufficient permissions.
 */
export async function verifyWritable(admin: EtcdAdmin, node: string): Promise<void> {
  const key = `${agentKeyPrefix}repair/${node}`;
  try {
    await admin.put(key, node);
    const read = await admin.get(key);
    if (read.kind !== 'found' || read.value !== node)
      throw new Error(`wrote a test key through ${node} but could not read it back`);
    await admin.delete(key);
  } catch (error) {
    if (!(error instanceof EtcdError) || (error.kind !== 'alarmed' && error.kind !== 'permissionDenied'))
      throw error;
    await admin.linearizableRead();
  }
}
