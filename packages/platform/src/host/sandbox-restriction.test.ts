import { expect, test } from 'vitest';
import { findSandboxRestriction, sandboxRestrictionOn } from './sandbox-restriction.js';

// The mounts inside a unit with ProtectSystem=yes, ProtectHome=yes, PrivateTmp=yes and TemporaryFileSystem=/var/tmp.
const mounts = `
538 435 0:89 / / rw,relatime shared:1 - overlay overlay rw,lowerdir=/x
602 538 0:24 /systemd/inaccessible/dir /home ro,nosuid,nodev,noexec shared:2 - tmpfs tmpfs rw,mode=755
603 538 0:24 /systemd/inaccessible/dir /root ro,nosuid,nodev,noexec shared:2 - tmpfs tmpfs rw,mode=755
604 538 0:89 /tmp/systemd-private-4c1d-etcd-agent.service-uV2kz1/tmp /tmp rw,relatime - overlay overlay rw
605 538 0:89 /usr /usr ro,relatime - overlay overlay rw,lowerdir=/x
606 605 0:89 /usr/local/lib/etcd-agent /usr/local/lib/etcd-agent rw,relatime - overlay overlay rw
609 538 0:91 / /var/tmp rw,nodev - tmpfs tmpfs rw
607 538 8:17 / /data rw,relatime - ext4 /dev/sdb1 rw
608 538 8:18 / /boot/rescue ro,relatime - ext4 /dev/sdb2 ro
`;

test.each([
  ['/home', { setting: 'ProtectHome', mountPoint: '/home' }],
  ['/home/etcd', { setting: 'ProtectHome', mountPoint: '/home' }],
  ['/root/etcd', { setting: 'ProtectHome', mountPoint: '/root' }],
  ['/tmp/etcd', { setting: 'PrivateTmp', mountPoint: '/tmp' }],
  ['/var/tmp/etcd', { setting: 'TemporaryFileSystem', mountPoint: '/var/tmp' }],
  ['/usr/local/etcd', { setting: 'ProtectSystem', mountPoint: '/usr' }],
  ['/usr/local/lib/etcd-agent/etcd', undefined],
  ['/var/lib/etcd', undefined],
  ['/homes/etcd', undefined],
  ['/data/etcd', undefined],
  // The file system itself is read-only, so relaxing the sandbox would not help.
  ['/boot/rescue/etcd', undefined],
])('the systemd sandbox setting that blocks writes to %s, if any, is identified as %j', (path, closed) => {
  expect(findSandboxRestriction(mounts, '', path)).toEqual(closed);
});

test("the host's own tmpfs is no restriction", () => {
  const host = '40 30 0:91 / /var/tmp rw,nodev shared:9 - tmpfs tmpfs rw';
  expect(findSandboxRestriction(mounts, host, '/var/tmp/etcd')).toBeUndefined();
});

test('no restriction is reported outside a sandbox', async () => {
  expect(await sandboxRestrictionOn('/var/lib/no-such-directory/etcd')).toBeUndefined();
});
