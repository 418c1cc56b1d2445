/**
 * Reboots hosts in turn, as a patching tool does that waits only for SSH and knows nothing about etcd. The hosts need
 * an sshd that starts at boot; see `enableSshd`.
 */
import { sleep } from '../../support/wait.js';
import { mustRun, waitMsMax } from './commands.js';
import type { LabHost } from './host.js';
import { healPartitions, partitionNetwork } from './partition.js';
import { allHostNames, labNamespace } from './paths.js';

/** Polls every 50 ms, because a slower poll would give the host's agent time that a real tool does not. */
const sshProbe = 'until read -r -t 1 line <"/dev/tcp/$0/22" && [[ $line == SSH-* ]]; do sleep 0.05; done';

/** The stages of one reboot, as `Date.now()` values. */
export interface Reboot {
  readonly host: LabHost;
  readonly shutdownAtMs: number;
  readonly offAtMs: number;
  readonly bootAtMs: number;
  readonly sshAtMs: number;
}

/** The leader is first, second and last in any three consecutive rounds. Six rounds cover every order of three hosts. */
export function rebootOrder(round: number, hosts: readonly LabHost[], leader: LabHost): LabHost[] {
  const followers = hosts.filter((host) => host !== leader);
  if (Math.floor(round / hosts.length) % 2 === 1) followers.reverse();
  return followers.toSpliced(round % hosts.length, 0, leader);
}

/**
 * Shuts each host down cleanly as soon as the previous one answers SSH, and leaves it off for `offMs`. Resolves when all
 * have booted, although etcd may not serve yet. Removes any network partition.
 */
export async function rebootInTurn(hosts: readonly LabHost[], offMs: number): Promise<Reboot[]> {
  const reboots: Reboot[] = [];
  const boots: Promise<void>[] = [];
  for (const host of hosts) {
    const shutdownAtMs = Date.now();
    await host.shutDown();
    const offAtMs = Date.now();
    await dropPacketsFor(host, offMs);
    const bootAtMs = Date.now();
    const boot = host.boot();
    const ssh = waitForSsh(host);
    boots.push(boot);
    // A failed boot ends the wait, but a successful one does not.
    await Promise.race([ssh, boot.then(() => ssh)]);
    reboots.push({ host, shutdownAtMs, offAtMs, bootAtMs, sshAtMs: Date.now() });
  }
  await Promise.all(boots);
  return reboots;
}

/** The network namespace of a host without power still refuses connections, as a real host would not. */
async function dropPacketsFor(host: LabHost, ms: number): Promise<void> {
  await Promise.all([partitionNetwork([host.name], [...allHostNames, 'application']), sleep(ms)]);
  await healPartitions();
}

async function waitForSsh({ address }: LabHost): Promise<void> {
  const probe = ['bash', '-c', sshProbe, address];
  await mustRun('ip', ['netns', 'exec', labNamespace, ...probe], { timeoutMs: waitMsMax });
}
