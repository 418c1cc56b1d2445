/**
 * Boots the guest under software emulation. qemu runs in its own network namespace, which disappears when qemu exits.
 * The guest's network is restricted, and its ports are forwarded from that namespace's loopback interface.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readlinkSync } from 'node:fs';
import { join } from 'node:path';
import {
  type CommandOutput,
  describeCommandOutput,
  mustRun,
  pollUntil,
  runCommand,
} from '../hosts/lab/commands.js';
import { checkoutDir } from '../hosts/lab/paths.js';
import { type GuestImage, guestAddress } from './guest-image.js';

export interface Guest {
  /** Runs a shell command as root. */
  run(command: string): Promise<CommandOutput>;
  /** Like `run`, but the command must succeed. Returns its trimmed output. */
  must(command: string): Promise<string>;
  upload(file: string, path: string): Promise<void>;
  /** Runs the coordinator outside the guest, where it is not emulated. */
  coordinator(...args: string[]): Promise<CommandOutput>;
  stop(): Promise<void>;
}

/** Emulation is 10 to 50 times slower than the host. */
export const stepMsMax = 900_000;

/** The guest's disk is not modified. `directory` receives the console log and the coordinator's state. */
export async function bootGuest(image: GuestImage, directory: string): Promise<Guest> {
  const network = `ip link set lo up && ip route add local ${guestAddress} dev lo src 127.0.0.1 && exec "$@"`;
  const qemu = spawn(
    'setpriv',
    ['--pdeathsig', 'KILL', 'unshare', '--net', 'sh', '-c', network, 'sh', ...qemuCommand(image, directory)],
    { stdio: 'inherit' },
  );
  const exited = once(qemu, 'exit');
  const namespace = `/proc/${qemu.pid}/ns/net`;
  const inNamespace = [`--net=${namespace}`];
  const longTimeout = { timeoutMs: stepMsMax };
  const sshOptions = [
    ...['-F', '/dev/null', '-i', image.sshKey, '-oBatchMode=yes', '-oConnectTimeout=60', '-oLogLevel=ERROR'],
    ...[`-oUserKnownHostsFile=${join(directory, 'known_hosts')}`, '-oStrictHostKeyChecking=accept-new'],
  ];
  const root = `root@${guestAddress}`;
  const program = [process.execPath, join(checkoutDir, 'coordinator/bin/coordinator.js')];
  const guest: Guest = {
    run: (command) =>
      runCommand('nsenter', [...inNamespace, 'ssh', ...sshOptions, root, command], longTimeout),
    async must(command) {
      const output = await guest.run(command);
      if (output.code !== 0) throw new Error(describeCommandOutput([command], output));
      return output.stdout.trim();
    },
    async upload(file, path) {
      await mustRun('nsenter', [...inNamespace, 'scp', ...sshOptions, file, `${root}:${path}`], longTimeout);
    },
    coordinator: (...args) =>
      runCommand(
        'nsenter',
        [...inNamespace, ...program, '--state', join(directory, 'state'), ...args],
        longTimeout,
      ),
    async stop() {
      qemu.kill();
      await exited;
    },
  };
  await pollUntil('the guest accepts SSH connections', stepMsMax, async () => {
    // Until unshare has run, the guest's address would refer to the real network.
    if (readlinkSync(namespace) === readlinkSync('/proc/self/ns/net')) return { notYet: 'no namespace' };
    const { code, stderr } = await guest.run('true');
    return code === 0 ? { value: true } : { notYet: stderr };
  }).catch(async (error: unknown) => {
    await guest.stop();
    throw error;
  });
  return guest;
}

function qemuCommand({ kernel, initrd, disk }: GuestImage, directory: string): string[] {
  const forwards = [22, 2379, 2380, 2400].map((port) => `hostfwd=tcp:${guestAddress}:${port}-:${port}`);
  return [
    ...['qemu-system-x86_64', '-accel', 'tcg', '-cpu', 'Nehalem', '-smp', '2', '-m', '3G', '-snapshot'],
    ...['-display', 'none', '-vga', 'none', '-monitor', 'none'],
    ...['-serial', `file:${join(directory, 'console.log')}`],
    ...['-kernel', kernel, '-initrd', initrd, '-drive', `file=${disk},format=raw,if=virtio`],
    ...['-netdev', `user,id=n,restrict=on,${forwards.join(',')}`],
    ...['-device', 'virtio-net-pci,netdev=n,romfile='],
    ...['-append', 'root=/dev/vda rw console=ttyS0 security=selinux enforcing=1 mitigations=off'],
  ];
}
