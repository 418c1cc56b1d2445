/** Runs the programs of the .rpm packages on EL's own glibc. The kernel is this machine's, and there is no systemd. */
import { spawnSync } from 'node:child_process';
import { existsSync, realpathSync } from 'node:fs';
import { expect, test } from 'vitest';
import { expectExit } from '../support/index.js';
import { Chroot, whyNoChroot } from '../worlds/userland/chroot.js';
import { busybox, elReleases } from '../worlds/userland/parts.js';
import { agentPackage, coordinatorRpm } from './lab/packages.js';

const etcd = process.env.ETCD_BIN ?? '';
const demoMsMax = 300_000;

interface Demo {
  readonly fault: { readonly memberBefore: string; readonly memberAfter: string };
  readonly writes: { readonly acknowledged: number; readonly found: number };
}

function whyUnavailable(libraries: string): string | undefined {
  if (!existsSync(libraries) || !existsSync(busybox))
    return 'its glibc is not installed; npm run test:all needs micromamba for that';
  // Debian's etcd is linked with Debian's glibc.
  if (!existsSync(etcd) || spawnSync('ldd', [etcd]).status === 0)
    return 'it needs a statically linked etcd, which is built only if Go is installed';
  return whyNoChroot();
}

for (const { release, glibc, libraries } of elReleases) {
  const title = `the packaged programs repair a wiped member on the glibc of EL ${release}`;
  const unavailable = whyUnavailable(libraries);
  if (unavailable !== undefined) test.skip(`${title} (not run here: ${unavailable})`);
  else
    test(title, async () => {
      const chroot = new Chroot();
      chroot.copy(libraries, 'lib64');
      chroot.copy(realpathSync(etcd), 'bin/etcd');
      chroot.unpack((await agentPackage()).rpm);
      chroot.unpack(await coordinatorRpm());
      expect((await chroot.run('/lib64/libc.so.6', demoMsMax)).stdout).toContain(`version ${glibc}`);

      const demo = await chroot.run('coordinator playground demo --etcd /bin/etcd -o json', demoMsMax);
      expectExit(demo, 0);
      const { fault, writes } = JSON.parse(demo.stdout) as Demo;
      expect(fault.memberAfter).not.toBe(fault.memberBefore);
      expect(writes.acknowledged).toBeGreaterThan(0);
      expect(writes.found).toBe(writes.acknowledged);
    });
}
