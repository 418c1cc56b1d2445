/**
 * The operator's ssh key, configuration and known hosts, all in the run directory. The developer's ssh files are never
 * read or written.
 */
import { spawn } from 'node:child_process';
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type CommandOutput, cleanEnvironment, mustRun } from './commands.js';
import type { LabHost } from './host.js';
import type { Lab } from './lab.js';
import { checkoutDir, hostAddresses, labNamespace, runDir } from './paths.js';

const home = join(runDir, 'ssh');
const key = join(home, 'id');
const knownHosts = join(home, 'known_hosts');

/** For `--ssh-config`. */
export const sshConfig = join(home, 'config');

/** Creates the operator's key and configuration, with no known hosts. `perHost` adds ssh_config lines for a host. */
export async function createOperatorSshConfig(
  perHost: Partial<Record<keyof typeof hostAddresses, string>>,
): Promise<void> {
  mkdirSync(home, { recursive: true, mode: 0o700 });
  await mustRun('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', 'operator', '-f', key]);
  const blocks = Object.entries(perHost).map(
    ([name, lines]) => `Host ${hostAddresses[name as keyof typeof hostAddresses]}\n  ${lines}\n`,
  );
  const everywhere = [
    `IdentityFile ${key}`,
    'IdentitiesOnly yes',
    'IdentityAgent none',
    `UserKnownHostsFile ${knownHosts}`,
    'GlobalKnownHostsFile /dev/null',
  ];
  writeFileSync(sshConfig, `${blocks.join('')}Host *\n  ${everywhere.join('\n  ')}\n`);
  writeFileSync(knownHosts, '');
}

/** Gives a new operator root access to the hosts. */
export async function allowRootLogin(hosts: readonly LabHost[]): Promise<void> {
  await createOperatorSshConfig({});
  for (const host of hosts) {
    await startSshd(host);
    await authoriseOperatorKey(host, 'root');
    await addKnownHost(host);
  }
}

/** Starts sshd with a new host key. */
export async function startSshd(host: LabHost): Promise<void> {
  const makeReady = `rm -f /etc/ssh/ssh_host_*
    ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key
    systemctl start ssh`;
  await host.must('sh', '-c', makeReady);
}

/** Enables the sshd of any distribution with its own configuration, and creates a host key if there is none. */
export async function enableSshd(host: LabHost): Promise<void> {
  await host.sh(`key=/etc/ssh/ssh_host_ed25519_key
    test -e $key || ssh-keygen -q -t ed25519 -N '' -f $key
    ssh-keygen -y -f $key >$key.pub
    unit=sshd.service
    if [ -e /lib/systemd/system/ssh.service ]; then unit=ssh.service; fi
    systemctl unmask $unit
    systemctl enable $unit
    # Without a host key, the unit may have reached its start limit during the boot.
    systemctl reset-failed
    systemctl restart $unit`);
}

/** Authorizes the operator's key for the account. */
export async function authoriseOperatorKey(host: LabHost, account: string): Promise<void> {
  const script =
    'd=$(eval echo ~$1)/.ssh; mkdir -p -m 700 $d; echo "$2" > $d/authorized_keys; chown -R $1: $d';
  await host.must('sh', '-c', script, 'sh', account, (await mustRun('cat', [`${key}.pub`])).trim());
}

/** Adds the host's key to the known hosts. */
export async function addKnownHost(host: LabHost): Promise<void> {
  const hostKey = await host.must('cat', '/etc/ssh/ssh_host_ed25519_key.pub');
  appendFileSync(knownHosts, `${host.address} ${hostKey}\n`);
}

/** Kills the account's sshd processes. They appear to belong to root, so the UID is read from their status file. */
export async function killSshSessions(host: LabHost, account: string): Promise<void> {
  const script = `uid=$(id -u "$1")
    for process in $(grep -lxE 'sshd(-session)?' /proc/[0-9]*/comm 2>/dev/null | cut -d / -f 3); do
      if grep -q "^Uid:[[:space:]]$uid[[:space:]]" "/proc/$process/status"; then kill -KILL "$process"; fi
    done`;
  await host.must('sh', '-c', script, 'sh', account);
}

/** Returns the upload directories that `install` has left on the host. */
export async function uploadDirsOn(host: LabHost): Promise<string[]> {
  const names = await host.must('find', '/var/tmp', '-maxdepth', '1', '-name', 'etcd-agent-install.*');
  return names.split('\n').filter((name) => name !== '');
}

/** Returns the host's processes that run this program or a script with this name. */
export async function processesOn(host: LabHost, program: string): Promise<string[]> {
  // The pattern must not match its own command line.
  const pattern = `${program.slice(0, -1)}[${program.slice(-1)}]`;
  const { stdout } = await host.run('sh', '-c', 'grep -l -- "$1" /proc/[0-9]*/cmdline', 'sh', pattern);
  return stdout.split('\n').filter((line) => line !== '');
}

export interface RunningCoordinator {
  /** Returns the progress output so far. */
  progress(): string;
  kill(signal: NodeJS.Signals): void;
  readonly ended: Promise<CommandOutput>;
}

/** Starts the `coordinator` in the background, so that a test can interrupt it. */
export function startCoordinator(lab: Lab, args: readonly string[]): RunningCoordinator {
  const program = join(checkoutDir, 'coordinator', 'bin', 'coordinator.js');
  const words = ['netns', 'exec', labNamespace, process.execPath, program, '--state', lab.stateDir, ...args];
  const child = spawn('ip', words, { env: cleanEnvironment, stdio: ['ignore', 'pipe', 'pipe'] });
  const text = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) {
    child[name].setEncoding('utf8').on('data', (part: string) => {
      text[name] += part;
    });
  }
  const exited = new Promise<CommandOutput>((resolve) =>
    child.once('close', (code) => resolve({ code, ...text })),
  );
  return { progress: () => text.stderr, kill: (signal) => child.kill(signal), ended: exited };
}
