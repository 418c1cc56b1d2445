/**
 * Hashes a member's keys at a given revision. Includes a workaround for idle clusters, where the latest revision may
 * equal the compaction revision. Older releases (3.3, 3.4 before 3.4.27, and 3.5 before 3.5.10) reject a HashKV request
 * for that revision. Newer releases may serve it from a cache, but the cache is lost on restart.
 */
import type { EtcdAdmin, KeyHash } from './admin.js';

/** Like `hashKV`, but works for any revision that the member still has. */
export async function hashAt(
  admin: Pick<EtcdAdmin, 'status' | 'hashKV'>,
  revision: string,
): Promise<KeyHash> {
  if ((await admin.status()).revision === revision) {
    const newest = await admin.hashKV('0');
    // Check the revision again, because a write may have happened since the status call.
    if (newest.revision === revision) return newest;
  }
  return admin.hashKV(revision);
}
