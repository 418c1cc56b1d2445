/** A member on an ext4 disk that is full, or has a bad block. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { expectExit } from '../support/expectations.js';
import { needs } from '../tools/needs.js';
import { LoopDisk } from '../worlds/damage/loop-disk.js';
import { readPastRepairs } from '../worlds/loopback/agent-record.js';
import { etcdctl } from '../worlds/loopback/etcd-access.js';
import { powerOff } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

const patiently = { timeout: 120_000, interval: 1_000 };
let world: HealingWorld;

async function firstProblem() {
  const { problems } = JSON.parse((await world.cluster.coordinator(['status', '-o', 'json'])).stdout);
  return problems.find(({ severity }: { severity: string }) => severity !== 'note');
}

const expectFirst = (id: string | undefined) =>
  world.withEventsOnFailure(expect.poll(async () => (await firstProblem())?.id, patiently).toBe(id));

/** Returns etcd0, and a shell that runs in its directory, where `data` is the mount point and `data.img` the disk. */
async function startOnDisk(nodes: number) {
  let disk: LoopDisk;
  world = await HealingWorld.start({
    nodes,
    version: '3.5.30',
    arrange(cluster) {
      mkdirSync(cluster.node('etcd0').dataDir, { recursive: true });
      disk = new LoopDisk(cluster.node('etcd0').dataDir);
    },
  });
  onTestFinished(() => {
    disk.unmount();
    return world.close();
  });
  const node = world.cluster.node('etcd0');
  await etcdctl(world.cluster, node, ['put', 'key', 'acknowledged']);
  return {
    node,
    shell: (script: string) => execFileSync('sh', ['-ec', script], { cwd: node.dir, stdio: 'pipe' }),
  };
}

describe.runIf(needs('root'))('a failing disk', { timeout: 400_000 }, () => {
  test.for([1, 3])(
    'is named if etcd has no space to repair a torn write, and free space cures a cluster of %i',
    async (nodes) => {
      const { node, shell } = await startOnDisk(nodes);
      await powerOff(node);
      // The disk filled up within a record.
      const wal = join(node.dataDir, 'member', 'wal', '0000000000000000-0000000000000000.wal');
      const bytes = readFileSync(wal);
      const end = 8 * Math.ceil((bytes.findLastIndex(Boolean) + 1) / 8);
      bytes.writeUInt32LE(8_192, end);
      writeFileSync(wal, bytes.fill(1, end + 8).subarray(0, end + 4_096));
      shell(
        'rm -f data/member/wal/*.tmp; fallocate -l 16G data/filler || :; for n in 1 2 3; do cat /dev/zero >>data/rest || sync -f data; done',
      );
      await node.startAgent();
      const failures = () =>
        node.read('agent', 'etcd.log')!.match(/"fatal".*failed to repair WAL/g)?.length ?? 0;
      await world.withEventsOnFailure(expect.poll(failures, patiently).toBeGreaterThan(3));
      await expectFirst('diskFull');
      if (nodes === 1)
        expectExit(await world.cluster.coordinator(['recover', '--dry-run']), 6, /\[diskFull]/);
      shell('rm data/filler data/rest');
      await expectFirst(undefined);
      expect(readPastRepairs(node)).toEqual([]);
      expect(await etcdctl(world.cluster, node, ['get', 'key'])).toContain('acknowledged');
    },
  );

  test('is named if a block of the only database is unreadable, and recover keeps the keys', async () => {
    const { node, shell } = await startOnDisk(1);
    const database = join(node.dataDir, 'member', 'snap', 'db');
    await expect.poll(() => readFileSync(database).includes('acknowledged')).toBe(true);
    await powerOff(node);
    const block = Math.floor(readFileSync(database).indexOf('acknowledged') / 4_096);
    // The block moves to the end of the disk, which is then cut off. Removing the mount point also detaches the copies in
    // other tests' mount namespaces, which would keep the cached block.
    shell(`device=$(findmnt -no SOURCE data); exec 3<"$device"; umount data; rmdir data; mkdir data
debugfs -w -R 'bmap member/snap/db ${block} 4194300' "$device"
mount -o noinit_itable "$device" data; truncate -s -1M data.img; losetup -c "$device"`);
    expect(() => readFileSync(database)).toThrow('EIO');
    await node.startAgent();
    await expectFirst('diskErrors');
    await world.cluster.must(['recover', '--yes', '--confirm', 'test']);
    expect(await etcdctl(world.cluster, node, ['get', 'key'])).toContain('acknowledged');
  });
});
