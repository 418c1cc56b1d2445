import { existsSync, realpathSync } from 'node:fs';
import { expect, test } from 'vitest';
import { etcdBinaries, expectExit } from '../support/index.js';
import { rotatingVersion } from '../support/rotation.js';
import { needs } from '../tools/needs.js';
import { Chroot, chrootUnavailableReason } from '../worlds/userland/chroot.js';
import { elReleases } from '../worlds/userland/parts.js';
import { agentPackage, coordinatorRpm } from './lab/packages.js';

/** Statically linked, unlike Debian's builds. */
const version = '3.7.5';
const demoMsMax = 300_000;

interface Demo {
  readonly fault: { readonly memberBefore: string; readonly memberAfter: string };
  readonly writes: { readonly acknowledged: number; readonly found: number };
}

const { release, glibc, libraries } = rotatingVersion(elReleases);

test.runIf(needs('root', 'el-glibc', `etcd ${version}`))(
  `the packaged programs repair a wiped member on the glibc of EL ${release}`,
  async ({ skip }) => {
    const unavailable = chrootUnavailableReason();
    skip(unavailable !== undefined, unavailable);
    const chroot = new Chroot();
    chroot.copy(libraries, 'lib64');
    expect(existsSync(chroot.path('lib64/libatomic.so.1'))).toBe(false);
    chroot.copy(realpathSync(etcdBinaries(version).etcd), 'bin/etcd');
    chroot.unpack((await agentPackage()).rpm);
    chroot.unpack(await coordinatorRpm());
    expect((await chroot.run('/lib64/libc.so.6', demoMsMax)).stdout).toContain(`version ${glibc}`);

    const demo = await chroot.run('coordinator playground demo --etcd /bin/etcd -o json', demoMsMax);
    expectExit(demo, 0);
    const { fault, writes } = JSON.parse(demo.stdout) as Demo;
    expect(fault.memberAfter).not.toBe(fault.memberBefore);
    expect(writes.acknowledged).toBeGreaterThan(0);
    expect(writes.found).toBe(writes.acknowledged);
  },
);
