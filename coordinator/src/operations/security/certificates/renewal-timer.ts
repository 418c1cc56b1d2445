/** Finds out whether the packaged timer renews the certificates of a state directory. */
import { realpath } from 'node:fs/promises';
import { coordinator } from '../../../base/advice/coordinator.js';

const timerStateDir = '/var/lib/etcd-coordinator';
const timer = 'etcd-coordinator-certs.timer';

/** Returns a note unless the timer covers the directory. An operator's own cron job cannot be detected. */
export async function renewalTimerNotes(stateDir: string, root = ''): Promise<string[]> {
  const resolved = (path: string) => realpath(path).catch(() => undefined);
  const isInstalled =
    (await resolved(`${root}/usr/lib/systemd/system/timers.target.wants/${timer}`)) !== undefined;
  const isMasked = (await resolved(`${root}/etc/systemd/system/${timer}`)) === '/dev/null';
  if (isInstalled && !isMasked && (await resolved(stateDir)) === (await resolved(`${root}${timerStateDir}`)))
    return [];
  return [
    `no timer renews the certificates of this state directory; schedule this daily: ${coordinator()} certs renew --due`,
  ];
}
