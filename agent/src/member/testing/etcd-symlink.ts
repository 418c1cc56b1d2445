import { lchownSync, lstatSync, symlinkSync } from 'node:fs';
import { setSymlinkGuard } from '@etcd-agent/platform';
import { onTestFinished } from 'vitest';

/** Creates a symlink that root does not own, and returns its owner's UID. Resets the symlink guard after the test. */
export function createEtcdSymlink(target: string, link: string): number {
  onTestFinished(() => setSymlinkGuard(undefined));
  symlinkSync(target, link);
  if (lstatSync(link).uid === 0) lchownSync(link, 4321, 4321);
  return lstatSync(link).uid;
}
