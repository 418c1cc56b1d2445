/**
 * An advisory lock, stored in etcd, that prevents agents from acting concurrently. After acquiring the lock, an agent
 * must reread the cluster state before deciding what to do.
 */
import type { EtcdErrorKind } from '@etcd-agent/etcd';
import { agentKeyPrefix, type EtcdAdmin, EtcdError } from '@etcd-agent/etcd';
import type { Clock } from '@etcd-agent/platform';

export interface ClusterLock {
  /** The lock's key in etcd. It must be under the reserved prefix, which the `coordinator data` commands ignore. */
  readonly key: string;
  /** The lease TTL, which limits how long a crashed owner can block other agents. */
  readonly ttlSeconds: number;
}

/** The lock that must be held to change the membership or take a member out of service. */
export const membershipLock: ClusterLock = { key: `${agentKeyPrefix}lock/membership`, ttlSeconds: 10 };

/**
 * Errors that mean etcd has quorum but refuses to write the lock key. After such an error, a repair proceeds without
 * the lock.
 */
const writeRejections: readonly EtcdErrorKind[] = ['alarmed', 'permissionDenied', 'tooLarge'];

/** Maximum number of attempts to release the lock. The retries last long enough to cover a leader election. */
const releaseTriesMax = 5;
const releaseRetryMs = 1_000;

export type ClusterLockResult =
  | { readonly kind: 'done' }
  | { readonly kind: 'busy'; readonly owner: string }
  | { readonly kind: 'noVoter' };

export function lockFailureReason(locked: Exclude<ClusterLockResult, { kind: 'done' }>): string {
  return locked.kind === 'busy'
    ? `${locked.owner} is changing the membership`
    : 'cannot acquire the lock because no voter is healthy';
}

/**
 * Runs `act` while holding the lock, and renews the lock until `act` finishes. The lock is reentrant, so concurrent
 * calls must use different `owner` values.
 *
 * If etcd rejects writes because of an alarm, `act` runs without the lock and `isLocked` is false. Changing the
 * membership is still safe, because `act` revalidates the change. Stopping a voter is not safe without the lock.
 * @param voters only the first voter is contacted
 */
export async function withClusterLock(
  { key, ttlSeconds }: ClusterLock,
  clock: Pick<Clock, 'sleep'>,
  voters: readonly EtcdAdmin[],
  owner: string,
  act: (isLocked: boolean) => Promise<void>,
): Promise<ClusterLockResult> {
  const [first] = voters;
  if (first === undefined) return { kind: 'noVoter' };
  let release: (() => Promise<void>) | undefined;
  try {
    const taken = await first.lock(key, owner, ttlSeconds);
    if (taken.kind === 'busy') return taken;
    release = () => taken.release();
  } catch (error) {
    if (!(error instanceof EtcdError) || !writeRejections.includes(error.kind)) throw error;
  }
  const done = new AbortController();
  const renewing = release === undefined ? undefined : renew();
  try {
    await act(release !== undefined);
    return { kind: 'done' };
  } finally {
    done.abort();
    await renewing;
    await releaseLock();
  }

  /**
   * Releases the lock. Retries are needed because the request fails while etcd has no leader (for example, just after
   * the leader was removed). If every attempt fails, the lock is freed when its lease expires.
   */
  async function releaseLock(): Promise<void> {
    for (let tries = 0; release !== undefined && tries < releaseTriesMax; tries++) {
      const given = await release().then(
        () => true,
        (error: unknown) => error instanceof EtcdError && error.kind === 'notFound',
      );
      if (given) return;
      await clock.sleep(releaseRetryMs);
    }
  }

  async function renew(): Promise<void> {
    for (;;) {
      await clock.sleep((ttlSeconds * 1000) / 3, done.signal).catch(() => {});
      if (done.signal.aborted) return;
      // Ignore a failed renewal. It will be retried before the lease expires.
      const renewed = await first!.lock(key, owner, ttlSeconds).catch(() => undefined);
      if (renewed?.kind === 'held') release = () => renewed.release();
    }
  }
}
