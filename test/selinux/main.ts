/** `npm run test:selinux`: runs the packaged agent in a qemu guest with SELinux enforcing. Requires root on Debian. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { mustRun, runCommand } from '../hosts/lab/commands.js';
import { newerAgentPackage } from '../hosts/lab/packages.js';
import { checkoutDir } from '../hosts/lab/paths.js';
import { bootGuest, stepMsMax } from './guest.js';
import { guestImage } from './guest-image.js';
import { guestSteps } from './steps.js';

if (process.getuid?.() !== 0) {
  process.stderr.write('npm run test:selinux must run as root, because it builds a disk image\n');
  process.exit(2);
}
const directory = join(checkoutDir, '.cache', 'selinux', 'run');
rmSync(directory, { recursive: true, force: true });
mkdirSync(directory, { recursive: true });

await step('install the tools', async () => {
  const tools = ['qemu-system-x86', 'openssh-client', 'debootstrap', 'e2fsprogs', 'iproute2'];
  if ((await runCommand('dpkg', ['-s', ...tools])).code === 0) return;
  for (const args of [['update'], ['install', '-y', '--no-install-recommends', ...tools]])
    await mustRun('apt-get', args, { timeoutMs: stepMsMax });
});
const image = await step('build the guest image', guestImage);
// This package is not compressed, which saves the guest a slow decompression.
const { deb } = await step('build the package', newerAgentPackage);
const guest = await step('boot the guest', () => bootGuest(image, directory));
try {
  // Continue after a failure, because another run takes a long time.
  for (const [name, act] of Object.entries(guestSteps(guest, deb, directory)))
    await step(name, act).catch((error: Error) => {
      process.stdout.write(`✗ ${name}\n${error.stack}\n`);
      process.exitCode = 1;
    });
} finally {
  writeFileSync(join(directory, 'journal.log'), (await guest.run('journalctl --no-pager')).stdout);
  await guest.stop();
  process.stdout.write(`The guest's logs are in ${directory}\n`);
}

async function step<T>(name: string, act: () => Promise<T>): Promise<T> {
  const startedMs = performance.now();
  process.stdout.write(`… ${name}\n`);
  const result = await act();
  process.stdout.write(`✓ ${name} (${Math.round((performance.now() - startedMs) / 1000)} s)\n`);
  return result;
}
