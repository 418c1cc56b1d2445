/**
 * A lock in etcd, so that agents do not collide. It only avoids collisions: who has it observes again inside, and decides by that.
 */
import type { EtcdErrorKind } from '@etcd-agent/etcd';
import { type EtcdAdmin, EtcdError, ownKeyPrefix } from '@etcd-agent/etcd';
import type { Clock } from '@etcd-agent/platform';

export interface ClusterLock {
  /** Under the prefix that `data` commands leave alone. */
  readonly key: string;
  /** An owner that died keeps the others waiting no longer. */
  readonly ttlSeconds: number;
}

/** For whatever changes the membership or takes a member out of service. */
export const membershipLock: ClusterLock = { key: `${ownKeyPrefix}lock/membership`, ttlSeconds: 10 };

/** etcd has a quorum and rejects the write itself. Such a cluster must remain repairable. */
const writeRejections: readonly EtcdErrorKind[] = ['alarmed', 'permissionDenied', 'tooLarge'];

/** An election takes some seconds. */
const releaseTriesMax = 5;
const releaseAgainMs = 1_000;

export type Locked =
  | { readonly kind: 'done' }
  | { readonly kind: 'busy'; readonly owner: string }
  | { readonly kind: 'noVoter' };

/** Why a change of the membership was not made. */
export function whyNotLocked(locked: Exclude<Locked, { kind: 'done' }>): string {
  return locked.kind === 'busy'
    ? `${locked.owner} is changing the membership`
    : 'no healthy voter can be asked for the lock';
}

/**
 * Runs `act` under the lock, and renews the lock until `act` has ended. An owner takes over the lock that it has left itself, so calls that
 * may run at the same time need different owners. While an alarm makes etcd refuse writes, `act` runs without the lock: `isLocked` is
 * false. A change of the membership is safe then, because it is decided again inside; stopping a voter is not.
 * @param voters the first of them is asked
 */
export async function underLock(
  { key, ttlSeconds }: ClusterLock,
  clock: Pick<Clock, 'sleep'>,
  voters: readonly EtcdAdmin[],
  owner: string,
  act: (isLocked: boolean) => Promise<void>,
): Promise<Locked> {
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
    await giveBack();
  }

  /** Without a leader, one that was just removed say, etcd does not take it back. It ends by itself where all tries fail. */
  async function giveBack(): Promise<void> {
    for (let tries = 0; release !== undefined && tries < releaseTriesMax; tries++) {
      const given = await release().then(
        () => true,
        (error: unknown) => error instanceof EtcdError && error.kind === 'notFound',
      );
      if (given) return;
      await clock.sleep(releaseAgainMs);
    }
  }

  async function renew(): Promise<void> {
    for (;;) {
      await clock.sleep((ttlSeconds * 1000) / 3, done.signal).catch(() => {});
      if (done.signal.aborted) return;
      // One that could not be renewed now is tried again before it ends.
      const again = await first!.lock(key, owner, ttlSeconds).catch(() => undefined);
      if (again?.kind === 'held') release = () => again.release();
    }
  }
}
