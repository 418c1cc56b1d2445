/**
 * Finds this run's lab resources on the machine by name, namespace and path. It does not use the lab's own records, so
 * it detects anything that the cleanup misses.
 */
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmdirSync,
  statSync,
} from 'node:fs';
import { join } from 'node:path';
import { hasV1Hierarchy, v1MountArguments } from './cgroups.js';
import { mustRun } from './commands.js';
import { cacheDir, prefix, runDir } from './paths.js';

const namespaces = '/run/netns';
/** systemd-nspawn's runtime directory. */
const machines = '/run/systemd/nspawn';

/** Returns one line per remaining resource. */
export async function leakedResources(): Promise<string[]> {
  return [
    ...labProcesses().map(({ pid, commandLine }) => `process ${pid}: ${commandLine}`),
    ...named(namespaces).map((name) => `network namespace ${name}`),
    ...mounts().map((path) => `mount ${path}`),
    ...(await controlGroups(['-t', 'cgroup2', 'cgroup2'])).map((name) => `control group ${name}`),
    ...(hasV1Hierarchy() ? await controlGroups(v1MountArguments) : []).map(
      (name) => `v1 control group ${name}`,
    ),
    ...['/run', '/tmp', machines, join(machines, 'propagate')].flatMap((folder) =>
      named(folder).map((name) => join(folder, name)),
    ),
    ...(existsSync(runDir) ? [runDir] : []),
  ];
}

/** Returns the hosts' processes, their systemd-nspawn processes and any others in the lab's network namespaces. */
export function labProcesses(): { readonly pid: number; readonly commandLine: string }[] {
  const networks = new Set(named(namespaces).map((name) => statSync(join(namespaces, name)).ino));
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .flatMap((name) => {
      try {
        const commandLine = readFileSync(`/proc/${name}/cmdline`, 'utf8').replaceAll('\0', ' ').trim();
        const network = Number(/\d+/.exec(readlinkSync(`/proc/${name}/ns/net`))?.[0]);
        const belongsToLab =
          networks.has(network) ||
          commandLine.includes(`--machine=${prefix}-`) ||
          readFileSync(`/proc/${name}/cgroup`, 'utf8').includes(`/${prefix}-`);
        return belongsToLab ? [{ pid: Number(name), commandLine }] : [];
      } catch {
        // The process has exited.
        return [];
      }
    });
}

function mounts(): string[] {
  return readFileSync('/proc/self/mountinfo', 'utf8')
    .split('\n')
    .map((line) => line.split(' ')[4] ?? '')
    .filter((path) => path.startsWith(`${runDir}/`) || path.startsWith(`${namespaces}/${prefix}-`));
}

/** Control groups outlive the mount that created them, so this lists them through a new mount. */
async function controlGroups(mountArguments: readonly string[]): Promise<string[]> {
  const hierarchy = mkdtempSync(join(cacheDir, 'cgroups-'));
  await mustRun('mount', [...mountArguments, hierarchy]);
  try {
    return named(hierarchy);
  } finally {
    await mustRun('umount', [hierarchy]);
    rmdirSync(hierarchy);
  }
}

function named(folder: string): string[] {
  return existsSync(folder) ? readdirSync(folder).filter((name) => name.startsWith(prefix)) : [];
}
