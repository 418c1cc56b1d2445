/**
 * Hashes a member's keys at a given revision.
 *
 * HashKV is unreliable at the compaction revision. Older releases (3.3, 3.4 before 3.4.27, and 3.5 before 3.5.10)
 * reject such a request, and newer ones rely on a cache that is lost on restart. This is a common problem on an idle
 * cluster, which is often compacted up to its latest revision. As a workaround, we request the latest revision by
 * passing 0 instead of its number.
 */
import type { EtcdAdmin, KeyHash } from './admin.js';

/** A smaller database is read from disk in a fraction of a second. */
const preloadBytesMin = 4 * 1024 ** 2;

/**
 * Like `hashKV`, but also works when the latest revision is the compaction revision.
 *
 * While HashKV runs, the member neither applies writes nor renews leases. It reads the file page by page without
 * readahead, which takes 30 s instead of 0.6 s for 800 MB that are not in the page cache. The file is therefore preloaded.
 */
export async function hashAtRevision(
  admin: Pick<EtcdAdmin, 'status' | 'hashKV' | 'preload'>,
  revision: string,
): Promise<KeyHash> {
  let status = await admin.status();
  if (status.dbSizeBytes >= preloadBytesMin) {
    await admin.preload();
    status = await admin.status();
  }
  if (status.revision === revision) {
    const newest = await admin.hashKV('0');
    // Check the revision again, because a write may have happened since the status call.
    if (newest.revision === revision) return newest;
  }
  return admin.hashKV(revision);
}
