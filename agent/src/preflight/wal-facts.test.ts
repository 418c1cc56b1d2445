import { expect, test } from 'vitest';
import { unmountedInFstab } from './wal-facts.js';

const fstab = `UUID=1 / ext4 defaults 0 1
UUID=2 /mnt xfs defaults 0 2
# UUID=3 /mnt/old xfs defaults 0 2
UUID=4\t/mnt/wal/\txfs nofail 0 2
UUID=5 none swap sw 0 0
`;

test.each([
  ['/mnt/wal', '/mnt', '/mnt/wal'],
  ['/mnt/wal/etcd', '/mnt', '/mnt/wal'],
  ['/mnt/wal/etcd', '/mnt/wal', undefined],
  ['/mnt/wallet', '/mnt', undefined],
  ['/mnt/old', '/mnt', undefined],
])(
  'for the WAL path %s, currently on the mount %s, the fstab entry that is not mounted is %s',
  (path, mounted, expected) => {
    expect(unmountedInFstab(fstab, path, mounted)).toBe(expected);
  },
);
