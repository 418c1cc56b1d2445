/**
 * Removing what labs leave behind: this run's own when it ends, and at the start of a run what one that was killed has left in any
 * bay that nobody has.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { acquireLock, LockedError } from '@etcd-agent/platform';
import { removeCgroups } from './cgroups.js';
import { must } from './commands.js';
import { removeNetwork } from './network.js';
import {
  fiveHostNames,
  namespaceConfig,
  namespaceOf,
  slot as ownSlot,
  type Slot,
  slots,
  slotVariable,
} from './paths.js';

/** Of an earlier run that was killed, or of this one. The bay's lock is held. */
export async function removeLeftovers(of: Slot): Promise<void> {
  await removeCgroups(of);
  await removeNetwork(of);
  rmSync(namespaceConfig(namespaceOf('bridge', of)), { recursive: true, force: true });
  const mounted = readFileSync('/proc/self/mounts', 'utf8')
    .split('\n')
    .map((line) => line.split(' ')[1] ?? '')
    .filter((path) => path.startsWith(`${of.runDir}/`));
  for (const path of mounted.reverse()) await must('umount', [path]);
  for (const name of fiveHostNames) {
    rmSync(`/run/systemd/nspawn/propagate/${namespaceOf(name, of)}`, { recursive: true, force: true });
  }
  // Last: where it is, something may be left.
  rmSync(of.runDir, { recursive: true, force: true });
}

/** vitest calls it before the first file: not each run opens a lab in every bay. */
export async function setup(): Promise<void> {
  // A job that was assigned a slot leaves the other one to its concurrent job.
  const own = process.env[slotVariable] === undefined ? slots : [ownSlot];
  for (const slot of own.filter(({ runDir }) => existsSync(runDir))) {
    try {
      const lock = await acquireLock(slot.lockFile, 'removing what a killed run left');
      // Where it does not work, the next lab in this bay says why.
      await removeLeftovers(slot).catch(() => {});
      await lock.release();
    } catch (error) {
      // Somebody is at work there.
      if (!(error instanceof LockedError)) throw error;
    }
  }
}
