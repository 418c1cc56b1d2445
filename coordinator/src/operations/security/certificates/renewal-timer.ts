/** Finds out whether the packaged timer renews the certificates of a state directory. */

import { basename, join } from 'node:path';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { localDisk } from '../../../base/local-disk.js';
import { furtherClustersDir } from '../../../store/state/state-dir.js';
import { rootStateDir } from '../../../store/state/state-owner.js';

const timer = 'etcd-coordinator-certs.timer';

/** Returns a note unless the timer covers the directory. An operator's own cron job cannot be detected. */
export async function renewalTimerNotes(stateDir: string, root = ''): Promise<string[]> {
  const isInstalled =
    (await inodeOf(`${root}/usr/lib/systemd/system/timers.target.wants/${timer}`)) !== undefined;
  // A masked unit is a link to /dev/null.
  const isMasked = (await localDisk.files.stat(`${root}/etc/systemd/system/${timer}`)).kind === 'other';
  const covered = [rootStateDir, join(furtherClustersDir(rootStateDir), basename(stateDir))];
  const inodes = await Promise.all(covered.map((path) => inodeOf(`${root}${path}`)));
  if (isInstalled && !isMasked && inodes.includes(await inodeOf(stateDir))) return [];
  return [
    `no timer renews the certificates of this state directory; schedule this daily: ${coordinator()} certs renew --due`,
  ];
}

async function inodeOf(path: string): Promise<string | undefined> {
  const status = await localDisk.files.stat(path);
  return 'ino' in status ? `${status.dev} ${status.ino}` : undefined;
}
