/** Replays commands from the documentation on a host, as root in /root. */
import { copyFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect } from 'vitest';
import type { LabHost } from './host.js';
import { commandMsMax, type Lab } from './lab.js';
import { agentPackage, coordinatorPackage } from './packages.js';

/** Copies both packages to /root on `first`, and gives its root user ssh access to every running host. */
export async function prepareOperatorHost(lab: Lab, first: LabHost): Promise<void> {
  const { deb } = await agentPackage();
  for (const file of [deb, await coordinatorPackage()]) {
    copyFileSync(file, first.path(join('/root', basename(file))));
  }
  await first.must('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', '/root/.ssh/id_ed25519');
  const key = await first.must('cat', '/root/.ssh/id_ed25519.pub');
  for (const host of lab.hosts.filter(({ isRunning }) => isRunning)) {
    const letIn =
      'mkdir -p -m 700 /root/.ssh && echo "$1" >> /root/.ssh/authorized_keys; ssh-keygen -q -A; systemctl start ssh';
    await host.must('sh', '-c', letIn, 'sh', key);
    const hostKey = await host.must('cat', '/etc/ssh/ssh_host_ed25519_key.pub');
    await first.must('sh', '-c', 'echo "$1" >> /root/.ssh/known_hosts', 'sh', `${host.address} ${hostKey}`);
  }
}

/** Runs a block in a terminal, answers one prompt, checks the exit code and returns the output. */
export async function replayShellBlock(
  host: LabHost,
  block: string,
  exitCode = 0,
  { answer = 'y' } = {},
): Promise<string> {
  host.write('/root/block.sh', `cd /root\nset -e -o pipefail\n${block}`);
  const output = await host.runWith(
    { input: `${answer}\n`, timeoutMs: commandMsMax },
    'script',
    '-qefc',
    'bash /root/block.sh',
    '/dev/null',
  );
  expect(output.code, output.stdout).toBe(exitCode);
  return output.stdout;
}
