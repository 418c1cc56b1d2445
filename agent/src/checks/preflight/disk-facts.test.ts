import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { linuxFiles, unmountedInFstab } from '@etcd-agent/platform';
import { expect, it, onTestFinished, test } from 'vitest';
import { diskFacts } from './disk-facts.js';

function host() {
  const home = mkdtempSync(join(tmpdir(), 'disk-facts-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  return { home, files: linuxFiles, paths: { stateDir: join(home, 'etcd-agent') } };
}

it.each([
  ['the state directory', (home: string) => join(home, 'etcd-agent')],
  ['a subdirectory of the state directory', (home: string) => join(home, 'etcd-agent', 'etcd', 'data')],
  ['the configuration directory', () => '/etc/etcd-agent'],
  ['a subdirectory of the configuration directory', () => '/etc/etcd-agent/data'],
])('rejects a data directory in %s, which a package purge deletes', async (_what, dataDir) => {
  const { home, ...here } = host();
  expect(await diskFacts(here, dataDir(home))).toEqual({
    kind: 'failed',
    why: expect.stringMatching(/etcd-agent package is purged$/),
    next: expect.stringContaining('different dataDir'),
  });
  expect(readdirSync(home)).toEqual([]);
});

it("accepts a data directory next to the agent's state directory, and leaves no disk measurement files behind", async () => {
  const { home, ...here } = host();
  expect(await diskFacts(here, join(home, 'etcd-agent.data'))).toMatchObject({ kind: 'measured' });
  expect(readdirSync(home)).toEqual([]);
});

it('names the inodes if they have run out, unless the space has run out too', async () => {
  const { home, paths } = host();
  const facts = (freeInodes: number | undefined, freeBytes: number) => {
    const files = { ...linuxFiles, freeInodes: async () => freeInodes, freeBytes: async () => freeBytes };
    return diskFacts({ files, paths }, home);
  };
  expect(await facts(0, 1e10)).toEqual({
    kind: 'failed',
    why: expect.stringContaining('has 0 free inodes'),
    next: expect.stringContaining('df -i'),
  });
  expect(await facts(0, 0)).toMatchObject({ kind: 'measured', freeBytes: 0 });
  expect(await facts(undefined, 1e10)).toMatchObject({ kind: 'measured' });
});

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
