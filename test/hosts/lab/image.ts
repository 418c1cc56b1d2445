/** Unpacks a tar file with the root file system of any distribution, such as an exported container, for the hosts to boot. */
import { existsSync, mkdirSync, realpathSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { mustRun, runCommand } from './commands.js';
import type { HostSoftware } from './host.js';
import { runDir } from './paths.js';

const unpackMsMax = 600_000;

/** Each host gets its own identity, and the other files make programs behave as in a container. */
const removedFiles = [
  '/etc/machine-id',
  '/etc/hostname',
  '/etc/hosts',
  '/etc/ssh/sshd_config.d/lab.conf',
  '/.dockerenv',
  '/usr/sbin/policy-rc.d',
];

/** The lab changes these from outside the host, where an absolute symbolic link would lead to this machine's files. */
const changedDirs = [
  '/etc/ssh/sshd_config.d',
  '/etc/systemd/system',
  '/etc/systemd/system-generators',
  '/usr/local/lib/systemd/system',
  '/usr/sbin',
  '/var/lib/apt',
];

/** Returns an `equip` function that unpacks the file once, into the run directory of the open lab. */
export function equipFromImage(tarFile: string): () => Promise<HostSoftware> {
  let software: Promise<HostSoftware> | undefined;
  return () => {
    software ??= unpackImage(tarFile, join(runDir, 'image'));
    return software;
  };
}

/** Rejects with the reason if the file is not a root file system with systemd and sshd. */
export async function unpackImage(tarFile: string, root: string): Promise<HostSoftware> {
  if (!statSync(tarFile, { throwIfNoEntry: false })?.isFile())
    throw new Error('it is missing or is not a file');
  mkdirSync(root, { recursive: true });
  // tar detects the compression. systemd-nspawn provides /dev.
  const options = ['--numeric-owner', '--anchored', '--exclude=dev/*', '--exclude=./dev/*'];
  await mustRun('tar', [...options, '-xpf', tarFile, '-C', root], { timeoutMs: unpackMsMax });
  if (existsSync(join(root, 'manifest.json')))
    throw new Error('it contains image layers; create it with docker export instead of docker save');
  if (!existsSync(join(root, 'etc')) || !existsSync(join(root, 'usr')))
    throw new Error('it has no etc and usr at its top level; create it with tar -C ROOT -cf FILE .');
  for (const directory of changedDirs) checkInside(root, directory);
  const systemd = await runCommand('chroot', [root, 'systemctl', '--version']);
  if (systemd.code !== 0)
    throw new Error(
      `systemctl does not run; install systemd for this architecture: ${systemd.stderr.trim()}`,
    );
  if ((await runCommand('chroot', [root, 'sh', '-c', 'command -v sshd'])).code !== 0)
    throw new Error('it has no sshd; install openssh-server in the image');
  for (const file of removedFiles) rmSync(join(root, file), { force: true });
  // EL 8 defaults to `legacy`, and Ubuntu 20.04 to `hybrid`.
  const cgroups = /default-hierarchy=(legacy|hybrid)/.test(systemd.stdout) ? 'v1' : 'v2';
  return { root, cgroups, layers: [], checkout: 'no' };
}

function checkInside(root: string, directory: string): void {
  const realRoot = realpathSync(root);
  let path = realRoot;
  for (const name of directory.split('/')) {
    path = join(path, name);
    if (existsSync(path) && !`${realpathSync(path)}/`.startsWith(`${realRoot}/`))
      throw new Error(`${path.slice(realRoot.length)} links to an absolute path; make the link relative`);
  }
}
