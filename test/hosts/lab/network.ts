/**
 * The lab's network: a bridge in its own namespace, and one namespace per host. None has a route out, so no packet
 * leaves the lab.
 */
import { mustRun, runCommand } from './commands.js';
import {
  allHostNames,
  type HostName,
  hostAddresses,
  type LabSlot,
  labNamespace,
  networkNamespaceOf,
  subnet,
} from './paths.js';

export async function createNetwork(): Promise<void> {
  const ip = (...args: string[]) => mustRun('ip', args);
  await ip('netns', 'add', labNamespace);
  await ip('-n', labNamespace, 'link', 'set', 'lo', 'up');
  await ip('-n', labNamespace, 'link', 'add', 'br0', 'type', 'bridge');
  for (const address of [subnet.coordinator, subnet.application]) {
    await ip('-n', labNamespace, 'addr', 'add', `${address}/${subnet.bits}`, 'dev', 'br0');
  }
  await ip('-n', labNamespace, 'link', 'set', 'br0', 'up');
  for (const host of allHostNames) await addHost(host);
}

/** Assigns the host's default address, or another one in the subnet. */
export async function addAddress(host: HostName, address: string = hostAddresses[host]): Promise<void> {
  await mustRun('ip', [
    '-n',
    networkNamespaceOf(host),
    'addr',
    'add',
    `${address}/${subnet.bits}`,
    'dev',
    'eth0',
  ]);
}

export async function removeAddress(host: HostName): Promise<void> {
  const own = `${hostAddresses[host]}/${subnet.bits}`;
  await mustRun('ip', ['-n', networkNamespaceOf(host), 'addr', 'delete', own, 'dev', 'eth0']);
}

/** The bridge's end of the host's veth pair. */
export function bridgePortOf(host: string): string {
  return `to-${host}`;
}

async function addHost(host: HostName): Promise<void> {
  const ip = (...args: string[]) => mustRun('ip', args);
  const namespace = networkNamespaceOf(host);
  await ip('netns', 'add', namespace);
  await ip('-n', namespace, 'link', 'set', 'lo', 'up');
  const port = bridgePortOf(host);
  await ip(
    '-n',
    labNamespace,
    'link',
    'add',
    port,
    'type',
    'veth',
    'peer',
    'name',
    'eth0',
    'netns',
    namespace,
  );
  await ip('-n', labNamespace, 'link', 'set', port, 'master', 'br0', 'up');
  await addAddress(host);
  await ip('-n', namespace, 'link', 'set', 'eth0', 'up');
}

/** Kills all processes in a lab's namespaces and removes the namespaces, if they exist. */
export async function removeNetwork(of: LabSlot): Promise<void> {
  const existing = new Set(
    (await mustRun('ip', ['netns', 'list'])).split('\n').map((line) => line.split(' ')[0]),
  );
  for (const namespace of [...allHostNames, 'bridge'].map((name) => networkNamespaceOf(name, of))) {
    if (!existing.has(namespace)) continue;
    const pids = (await runCommand('ip', ['netns', 'pids', namespace])).stdout.split('\n').filter(Boolean);
    for (const pid of pids) killProcess(Number(pid));
    await mustRun('ip', ['netns', 'delete', namespace]);
  }
}

function killProcess(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // The process has already exited with its host's PID 1.
  }
}
