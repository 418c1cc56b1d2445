/**
 * Runs three to six hosts on one machine as systemd containers with the runbook's addresses, plus a network namespace
 * for the coordinator. Requires root, a kernel that allows containers, and Debian 12 unless the hosts boot an image.
 * Otherwise, it reports the reason.
 */

import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { FileLock } from '@etcd-agent/platform';
import { rotatingVersion } from '../../support/rotation.js';
import { createCgroups } from './cgroups.js';
import { type CommandOptions, type CommandOutput, mustRun, runCommand } from './commands.js';
import { installDependents, startDependents } from './dependents.js';
import { agentFromCheckout, type HostSoftware, LabHost } from './host.js';
import { equipFromImage } from './image.js';
import { overlayLayers } from './layers.js';
import { removeLeftovers } from './leftovers.js';
import { waitForLock, withBuildLock } from './locks.js';
import { createNetwork } from './network.js';
import {
  cacheDir,
  checkoutDir,
  currentSlot,
  type HostName,
  hostNames,
  labNamespace,
  runDir,
} from './paths.js';
import { type DebianRelease, rootFileSystem } from './root-file-system.js';

export type OpenLabResult =
  | { readonly kind: 'open'; readonly lab: Lab }
  /** This machine cannot run hosts. */
  | { readonly kind: 'unable'; readonly why: string };

/** The programs that the lab needs, and the Debian package of each. */
const tools = {
  'systemd-nspawn': 'systemd-container',
  debootstrap: 'debootstrap',
  ip: 'iproute2',
  nsenter: 'util-linux',
  setpriv: 'util-linux',
  mount: 'mount',
  ssh: 'openssh-client',
  nft: 'nftables',
};
/** Allows for a rolling change on a busy machine. */
export const commandMsMax = 480_000;
const installMsMax = 180_000;

/**
 * Fails the suite instead of skipping it. The machine can run hosts, but their software or an earlier run's leftovers
 * need fixing.
 */
class LabFault extends Error {
  override readonly name = 'LabFault';
}

export interface LabOptions {
  /** Defaults to the runbook's three hosts. */
  readonly names?: readonly HostName[];
  /** Each host's software at first boot. Defaults to this checkout. */
  readonly equip?: (name: HostName) => HostSoftware;
  /** Pins the Debian release of hosts whose equipment names none. By default, the release rotates. */
  readonly release?: DebianRelease;
  /** A tar file with the root file system of every host. It replaces `equip`, and the suite is never skipped. */
  readonly image?: string;
}

const releaseOfRun =
  (process.env.ETCD_AGENT_TEST_DEBIAN as DebianRelease | undefined) ??
  rotatingVersion<DebianRelease>(['bookworm', 'trixie']);

/** Boots the hosts. `prepare` is called on each before its first boot. */
export async function openLab(
  prepare: (host: LabHost) => void,
  { names = hostNames, equip = () => agentFromCheckout, release = releaseOfRun, image }: LabOptions = {},
): Promise<OpenLabResult> {
  const unable = (why: string): OpenLabResult => {
    if (image !== undefined) throw new LabFault(`cannot boot ${image}: ${why}`);
    return { kind: 'unable', why };
  };
  const lacking = missingPrerequisite() ?? (image === undefined ? missingDebian() : undefined);
  if (lacking !== undefined) return unable(lacking);
  mkdirSync(cacheDir, { recursive: true });
  const lock = await waitForLock(currentSlot.lockFile, 'hosts tests');
  let lab: Lab | undefined;
  try {
    await installLabTools();
    lab = new Lab(lock, image === undefined ? equip : equipFromImage(image), release);
    await removeLeftovers(currentSlot).catch((cause: Error) => {
      const next = `next: check which processes use ${runDir}, ip netns list and /proc/mounts`;
      throw new LabFault(`cannot clean up after an earlier lab run: ${cause.message}\n${next}`, { cause });
    });
    await createCgroups();
    await createNetwork();
    await lab.boot(names, (host) => prepared(host, prepare));
    return { kind: 'open', lab };
  } catch (error) {
    // A cleanup error must not hide the original error.
    await (lab === undefined ? lock.release() : lab.close()).catch(() => {});
    if (error instanceof LabFault) throw error;
    return unable((error as Error).message.replace(/\s+/g, ' '));
  }
}

export class Lab {
  private readonly created: LabHost[] = [];
  private readonly clones: LabHost[] = [];

  constructor(
    private readonly lock: FileLock,
    private readonly equip: (name: HostName) => HostSoftware | Promise<HostSoftware>,
    private readonly release: DebianRelease,
  ) {}

  get hosts(): readonly LabHost[] {
    return this.created;
  }

  /** The coordinator's state directory. */
  readonly stateDir = join(runDir, 'coordinator');

  host(name: HostName): LabHost {
    const found = this.created.find((host) => host.name === name);
    if (found === undefined) throw new Error(`there is no host ${name}`);
    return found;
  }

  async boot(names: readonly HostName[], prepare: (host: LabHost) => void): Promise<void> {
    for (const name of names) {
      const equipment = await this.equip(name);
      this.created.push(await LabHost.create(name, await this.lowerDirs(equipment), equipment, prepare));
    }
    await Promise.all(this.created.map((host) => host.boot()));
  }

  /** Creates a powered-off host from a disk copy, using a name that this lab does not have yet. */
  async clone(copy: string, name: HostName): Promise<LabHost> {
    const equipment = await this.equip(name);
    const clone = await LabHost.clone(name, await this.lowerDirs(equipment), equipment, copy);
    this.clones.push(clone);
    return clone;
  }

  private async lowerDirs({ layers, release = this.release, root: ownRoot }: HostSoftware): Promise<string> {
    // One lock per release, so that two labs can build different releases in parallel.
    const root = ownRoot ?? (await withBuildLock(release, () => rootFileSystem(release)));
    return overlayLayers(root, layers).catch((cause: Error) => {
      if (!layers.includes('agent') && !layers.includes('coordinator')) throw cause;
      throw new LabFault(`cannot install the packages for the hosts: ${cause.message}`, {
        cause,
      });
    });
  }

  /** Runs the real `coordinator` on a network that reaches the hosts and nothing else. */
  async coordinator(args: readonly string[], options: CommandOptions = {}): Promise<CommandOutput> {
    const program = join(checkoutDir, 'coordinator', 'bin', 'coordinator.js');
    const words = ['--state', this.stateDir, ...args];
    const output = await runCommand(
      'ip',
      ['netns', 'exec', labNamespace, 'env', `XDG_STATE_HOME=${runDir}`, process.execPath, program, ...words],
      {
        timeoutMs: commandMsMax,
        ...options,
      },
    );
    if (args[0] === 'bootstrap' && output.code === 0) {
      for (const host of this.hosts) host.plantForeignFiles();
      await Promise.all(this.hosts.map(startDependents));
    }
    return output;
  }

  /** Runs the `coordinator`, which must exit with `code`. */
  async expect(code: number, ...args: string[]): Promise<CommandOutput> {
    const output = await this.coordinator(args);
    if (output.code === code) return output;
    throw new Error(
      `coordinator ${args.join(' ')} exited with ${output.code}, not ${code}\n${output.stderr}${output.stdout}`,
    );
  }

  onAll<T>(act: (host: LabHost) => Promise<T>): Promise<T[]> {
    return Promise.all(this.hosts.map(act));
  }

  /** Powers all hosts off and removes everything except the root file system. */
  async clear(): Promise<void> {
    await Promise.all(
      [...this.created, ...this.clones].filter((host) => host.isRunning).map((host) => host.powerCut()),
    );
    await removeLeftovers(currentSlot);
  }

  /** Clears the lab and releases its slot for another run. */
  async close(): Promise<void> {
    await this.clear();
    await this.lock.release();
  }
}

function prepared(host: LabHost, prepare: (host: LabHost) => void): void {
  try {
    installDependents(host);
    prepare(host);
  } catch (cause) {
    throw new LabFault(`${host.name} cannot be prepared: ${(cause as Error).message}`, { cause });
  }
}

function missingPrerequisite(): string | undefined {
  if (process.platform !== 'linux') return 'it needs Linux';
  if (process.getuid?.() !== 0) return 'it needs root: network namespaces, mounts and systemd-nspawn';
  return undefined;
}

function missingDebian(): string | undefined {
  const release = existsSync('/etc/os-release') ? readFileSync('/etc/os-release', 'utf8') : '';
  if (!/^ID=debian$/m.test(release) || !/^VERSION_ID="?12"?$/m.test(release))
    return 'it needs Debian 12: the hosts are built from its packages, including etcd 3.4';
  return undefined;
}

export function installLabTools(): Promise<void> {
  mkdirSync(cacheDir, { recursive: true });
  return withBuildLock('tools', installTools);
}

async function installTools(): Promise<void> {
  const missing = new Set<string>();
  for (const [program, name] of Object.entries(tools)) {
    if ((await runCommand('which', [program])).code !== 0) missing.add(name);
  }
  if (missing.size === 0) return;
  process.stderr.write(`hosts: installing ${[...missing].join(', ')}\n`);
  await mustRun('apt-get', ['update', '-q'], { timeoutMs: installMsMax });
  await mustRun('apt-get', ['install', '-y', '-q', '--no-install-recommends', ...missing], {
    timeoutMs: installMsMax,
  });
}
