/**
 * Hashes a member's keys at a given revision. HashKV is unreliable if the requested revision equals the compaction
 * revision. On an idle cluster, this is often true of the latest revision. Older releases (3.3, 3.4 before 3.4.27, and
 * 3.5 before 3.5.10) reject the request, and newer ones rely on a cache that is lost on restart. The workaround is to
 * request revision 0 (latest) instead.
 */
import type { EtcdAdmin, KeyHash } from './admin.js';

/** Like `hashKV`, but also works when the latest revision is the compaction revision. */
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
