/**
 * Runs the programs of the arm64 packages under qemu-user. Emulation is too slow for every run, so the test is opt-in:
 *
 *     ETCD_AGENT_TEST_ARM64=1 npm run test:all -- hosts/arm64
 */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { expectExit } from '../support/index.js';
import { Chroot, chrootUnavailableReason } from '../worlds/userland/chroot.js';
import { arm64, installArm64 } from '../worlds/userland/parts.js';
import { arm64Packages } from './lab/packages.js';

const title = 'the arm64 packages form a cluster with etcd 3.4 and repair a wiped member';
const unavailable = process.env.ETCD_AGENT_TEST_ARM64
  ? chrootUnavailableReason()
  : 'set ETCD_AGENT_TEST_ARM64=1 to run it';
const runMsMax = 1_500_000;

/** Upstream etcd 3.4 exits without this variable. Debian's build only warns, so the wrapper restores the check. */
const upstreamCheck = `[ "$ETCD_UNSUPPORTED_ARCH" = arm64 ] || { echo 'ETCD_UNSUPPORTED_ARCH=arm64 is not set'; exit 1; }`;

/** Emulated agents can miss the playground's start timeout. `playground up` resumes where it stopped. */
const script = `
up() { coordinator playground up --detach --dir /tmp/pg --etcd /usr/bin/etcd; }
up || up || up || up || up
members() { coordinator --state /tmp/pg/coordinator member list -o json; }
members >/tmp/before.json
coordinator playground break etcd1 --wipe --timeout 10m --dir /tmp/pg
members >/tmp/after.json
`;

if (unavailable !== undefined) test.skip(`${title} (not run here: ${unavailable})`);
else
  test(title, { timeout: runMsMax + 600_000 }, async () => {
    await installArm64();
    const chroot = new Chroot();
    chroot.copy(arm64.files, '.');
    chroot.copy(arm64.qemu, 'bin/qemu-aarch64');
    // One package of each format.
    const { agentRpm, coordinatorDeb } = await arm64Packages();
    chroot.unpack(agentRpm);
    chroot.unpack(coordinatorDeb);
    emulate(chroot, '/usr/lib/etcd-agent/bin/node');
    emulate(chroot, '/usr/lib/etcd-coordinator/bin/node');
    emulate(chroot, '/usr/bin/etcd', upstreamCheck);

    expectExit(await chroot.run(script, runMsMax), 0);
    const before = memberIds(chroot, 'before');
    const after = memberIds(chroot, 'after');
    expect(after).toHaveLength(3);
    expect(after.filter((id) => !before.includes(id))).toHaveLength(1);
  });

/** Replaces a program with a wrapper, so that the test does not have to register qemu with the kernel. */
function emulate(chroot: Chroot, program: string, check = ''): void {
  renameSync(chroot.path(program), chroot.path(`${program}.arm64`));
  const wrapper = `#!/bin/sh\n${check}\nexec /bin/qemu-aarch64 -cpu cortex-a72 ${program}.arm64 "$@"\n`;
  writeFileSync(chroot.path(program), wrapper, { mode: 0o755 });
}

function memberIds(chroot: Chroot, name: string): string[] {
  const { members } = JSON.parse(readFileSync(chroot.path(`tmp/${name}.json`), 'utf8')) as {
    members: { id: string }[];
  };
  return members.map(({ id }) => id);
}
