/**
 * One control group per host. systemd treats the group that it starts in as its root, so hosts would otherwise share
 * one tree, and a unit on one host would contain the processes of the same unit on the others.
 *
 * A host with cgroup v1 also runs in its group of the unified hierarchy, which freezes and kills it. systemd-nspawn
 * creates a group with the same path in the `name=systemd` hierarchy, and mounts the v1 controllers read-only.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { mustRun, pollUntil } from './commands.js';
import { allHostNames, currentSlot, type HostName, type LabSlot, networkNamespaceOf } from './paths.js';

/** A private mount of the unified hierarchy. Machines mount it at different paths, or not at all. */
const hierarchyOf = (of: LabSlot) => join(of.runDir, 'cgroup');
/** Freezing and killing are immediate, except for a process that is blocked in a write to a slow disk. */
const stateChangeMsMax = 60_000;

export async function createCgroups(): Promise<void> {
  mkdirSync(hierarchyOf(currentSlot), { recursive: true });
  await mustRun('mount', ['-t', 'cgroup2', 'cgroup2', hierarchyOf(currentSlot)]);
  // Groups outlive an unmount. A leftover group may still be frozen, and no host would boot in it.
  await removeCgroups(currentSlot);
  for (const host of allHostNames) mkdirSync(cgroupOf(host), { recursive: true });
}

export function cgroupOf(host: HostName, of = currentSlot): string {
  return join(hierarchyOf(of), networkNamespaceOf(host, of));
}

/** Freezes all of the host's processes while `during` runs, so that it sees a consistent state. */
export async function whileFrozen<T>(host: HostName, during: () => Promise<T>): Promise<T> {
  writeFileSync(join(cgroupOf(host), 'cgroup.freeze'), '1');
  try {
    await waitForState(cgroupOf(host), 'frozen 1');
    return await during();
  } finally {
    writeFileSync(join(cgroupOf(host), 'cgroup.freeze'), '0');
  }
}

/** Kills the remaining processes of all hosts and removes the groups. Does nothing if the hierarchy is not mounted. */
export async function removeCgroups(of: LabSlot): Promise<void> {
  if (!existsSync(hierarchyOf(of))) return;
  for (const host of allHostNames) {
    const group = cgroupOf(host, of);
    if (!existsSync(group)) continue;
    const kill = join(group, 'cgroup.kill');
    // Requires Linux 5.14.
    if (existsSync(kill)) writeFileSync(kill, '1');
    await waitForState(group, 'populated 0');
    removeTree(group);
  }
  await removeV1Cgroups(of);
}

/** The arguments of `mount` for the hierarchy in which systemd tracks processes with cgroup v1. */
export const v1MountArguments = ['-t', 'cgroup', '-o', 'none,name=systemd', 'cgroup'];

/** A machine with only cgroup v2 has no such hierarchy until a host needs it. */
export function hasV1Hierarchy(): boolean {
  return readFileSync('/proc/self/cgroup', 'utf8').includes(':name=systemd:');
}

async function removeV1Cgroups(of: LabSlot): Promise<void> {
  if (!hasV1Hierarchy()) return;
  const hierarchy = join(of.runDir, 'cgroup-v1');
  mkdirSync(hierarchy, { recursive: true });
  // A killed run may have left it mounted.
  if (!existsSync(join(hierarchy, 'cgroup.procs'))) await mustRun('mount', [...v1MountArguments, hierarchy]);
  for (const host of allHostNames) {
    const group = join(hierarchy, networkNamespaceOf(host, of));
    if (existsSync(group)) removeTree(group);
  }
  await mustRun('umount', [hierarchy]);
}

async function waitForState(group: string, state: string): Promise<void> {
  await pollUntil(`the control group ${group} is ${state}`, stateChangeMsMax, async () => {
    const states = readFileSync(join(group, 'cgroup.events'), 'utf8').split('\n');
    return states.includes(state) ? { value: undefined } : { notYet: states.join(', ') };
  });
}

/** A group's files belong to the kernel. Only directories can be removed, innermost first. */
function removeTree(group: string): void {
  for (const entry of readdirSync(group, { withFileTypes: true })) {
    if (entry.isDirectory()) removeTree(join(group, entry.name));
  }
  rmdirSync(group);
}
