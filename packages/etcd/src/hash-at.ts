/**
 * Hashes a member's keys at a given revision, even the compaction revision, which is also the latest revision on an
 * idle cluster. etcd 3.3, 3.4 before 3.4.27 and 3.5 before 3.5.10 reject an explicit request for that revision. Later
 * releases may return the hash cached during the compaction, which a member loses when it restarts.
 */
import type { EtcdAdmin, KeyHash } from './admin.js';

/** Like `hashKV`, but works for any revision that the member still has. */
export async function hashAt(
  admin: Pick<EtcdAdmin, 'status' | 'hashKV'>,
  revision: string,
): Promise<KeyHash> {
  if ((await admin.status()).revision === revision) {
    const newest = await admin.hashKV('0');
    // A write may have happened between the two calls.
    if (newest.revision === revision) return newest;
  }
  return admin.hashKV(revision);
}
