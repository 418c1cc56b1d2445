/** Cleans up after labs: after this run's lab when it closes, and at startup after killed runs in any unlocked slot. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { acquireLock, LockedError } from '@etcd-agent/platform';
import { removeCgroups } from './cgroups.js';
import { mustRun } from './commands.js';
import { removeNetwork } from './network.js';
import {
  allHostNames,
  type LabSlot,
  labSlots,
  namespaceConfig,
  networkNamespaceOf,
  currentSlot as ownSlot,
  slotEnvVariable,
} from './paths.js';

/** Removes the resources of this run or of a killed one. The caller must hold the slot's lock. */
export async function removeLeftovers(of: LabSlot): Promise<void> {
  await removeCgroups(of);
  await removeNetwork(of);
  rmSync(namespaceConfig(networkNamespaceOf('bridge', of)), { recursive: true, force: true });
  const mounted = readFileSync('/proc/self/mounts', 'utf8')
    .split('\n')
    .map((line) => line.split(' ')[1] ?? '')
    .filter((path) => path.startsWith(`${of.runDir}/`));
  for (const path of mounted.reverse()) await mustRun('umount', [path]);
  for (const name of allHostNames) {
    rmSync(`/run/systemd/nspawn/propagate/${networkNamespaceOf(name, of)}`, { recursive: true, force: true });
  }
  // Removed last, because its presence shows that the cleanup is incomplete.
  rmSync(of.runDir, { recursive: true, force: true });
}

/** vitest calls this before the first file, because a run may not open a lab in every slot. */
export async function setup(): Promise<void> {
  // A job that was assigned a slot leaves the other slots to concurrent jobs.
  const own = process.env[slotEnvVariable] === undefined ? labSlots : [ownSlot];
  for (const slot of own.filter(({ runDir }) => existsSync(runDir))) {
    try {
      const lock = await acquireLock(slot.lockFile, 'cleaning up after a killed run');
      // If this fails, the next lab in this slot reports the reason.
      await removeLeftovers(slot).catch(() => {});
      await lock.release();
    } catch (error) {
      // Another run is using the slot.
      if (!(error instanceof LockedError)) throw error;
    }
  }
}
