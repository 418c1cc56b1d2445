/**
 * Compares versions of etcd.conf. The reconciler's `flipConf` step edits one value of whichever version is in place,
 * even during a pause. That edit does not create a new version.
 */
import { createHash } from 'node:crypto';
import { withClusterStateExisting } from '../../member/config/etcd-files.js';

/** Returns a short identifier for a version of etcd.conf that is not affected by `flipConf`. */
export function etcdConfDigest(text: string): string {
  return createHash('sha256').update(flipped(text)).digest('hex').slice(0, 8);
}

export function isClusterStateSwitch(before: string, after: string): boolean {
  return before !== after && flipped(before) === after;
}

function flipped(text: string): string {
  try {
    return withClusterStateExisting(text);
  } catch (error) {
    if (error instanceof RangeError) return text;
    throw error;
  }
}
