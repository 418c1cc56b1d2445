/** Finds out whether the packaged timer renews the certificates of a state directory. */

import { coordinator } from '../../../base/advice/suggested-commands.js';
import { localDisk } from '../../../base/local-disk.js';

const timerStateDir = '/var/lib/etcd-coordinator';
const timer = 'etcd-coordinator-certs.timer';

/** Returns a note unless the timer covers the directory. An operator's own cron job cannot be detected. */
export async function renewalTimerNotes(stateDir: string, root = ''): Promise<string[]> {
  const isInstalled =
    (await inodeOf(`${root}/usr/lib/systemd/system/timers.target.wants/${timer}`)) !== undefined;
  // A masked unit is a link to /dev/null.
  const isMasked = (await localDisk.files.stat(`${root}/etc/systemd/system/${timer}`)).kind === 'other';
  if (isInstalled && !isMasked && (await inodeOf(stateDir)) === (await inodeOf(`${root}${timerStateDir}`)))
    return [];
  return [
    `no timer renews the certificates of this state directory; schedule this daily: ${coordinator()} certs renew --due`,
  ];
}

async function inodeOf(path: string): Promise<string | undefined> {
  const status = await localDisk.files.stat(path);
  return 'ino' in status ? `${status.dev} ${status.ino}` : undefined;
}
