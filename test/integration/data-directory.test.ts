/** Repairs and restores in data directories that hold other files, or that cannot be renamed. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { expectExit, type TestNode, waitFor } from '../support/index.js';
import { needs } from '../tools/needs.js';
import { corruptWal } from '../worlds/loopback/faults.js';
import { latestKeys, RestoreWorld, snapshotKeys } from '../worlds/loopback/restore-world.js';

function bindOntoItself(path: string): () => void {
  mkdirSync(path, { recursive: true });
  execFileSync('mount', ['--bind', path, path]);
  return () => void execFileSync('umount', ['--lazy', path]);
}

describe.runIf(needs('root'))('with snapshots in one data directory, and a bind mount on another', () => {
  let world: RestoreWorld;
  let withSnapshots: TestNode;
  let mounted: TestNode;
  const snapshots = () => {
    const directory = join(withSnapshots.dataDir, 'snapshots');
    return (existsSync(directory) ? readdirSync(directory) : []).filter((name) =>
      name.endsWith('.snapshot.db'),
    );
  };

  beforeAll(async () => {
    let unmount = () => {};
    // The undo of this version moves the previous data back.
    world = await RestoreWorld.start('3.4.23', {
      arrange(cluster) {
        withSnapshots = cluster.node('etcd0');
        mounted = cluster.node('etcd1');
        unmount = bindOntoItself(mounted.dataDir);
        const setting = `snapshots: { every: 1h, dir: ${withSnapshots.dataDir}/snapshots }\n`;
        cluster.writeTopology(readFileSync(cluster.topologyFile, 'utf8') + setting);
      },
    });
    return () => {
      unmount();
      return world.healing.close();
    };
  });

  test('a restore and its undo succeed, and the snapshots keep their paths', async () => {
    await waitFor('a scheduled snapshot', () => snapshots().length > 0, 120_000);
    const before = snapshots();
    expectExit(await world.restore(), 0);
    await world.settled();
    expect(await world.etcdctl('get', 'a', 'z')).toBe(snapshotKeys);
    expectExit(await world.undo(), 0);
    await world.settled();
    expect(await world.etcdctl('get', 'a', 'z')).toBe(latestKeys);
    expect(snapshots()).toEqual(expect.arrayContaining(before));
  });

  test("a repair moves only etcd's files, beside the data directory if possible", async () => {
    for (const node of [withSnapshots, mounted]) {
      await world.healing.round(() => corruptWal(node), { repaired: [node], withinMs: 120_000 });
      const [quarantine] = world.healing.quarantinesOfLastRepair(node);
      expect(dirname(quarantine!)).toBe(node === mounted ? node.dataDir : node.dir);
      expect(readdirSync(quarantine!)).toEqual(['member']);
      expect(node.read('data', 'backup/foreign.db')).toBe('not yours');
    }
    expect(world.quarantinedDirs(mounted)).toEqual([]);
  });

  test('data that cannot be moved is found before a member is stopped or removed', async () => {
    const { cluster, healing } = world;
    const node = cluster.node('etcd2');
    const why = `${node.dataDir}/member is a mount point`;
    const oldId = await healing.memberId(node);
    const pids = cluster.etcdPids();
    await healing.round(
      async () => {
        const unmount = bindOntoItself(join(node.dataDir, 'member'));
        try {
          expectExit(await world.restore(), 6, why);
          const refused = await cluster.coordinator(['member', 'replace', node.name, '--yes']);
          expectExit(refused, 6);
          expect(refused.stdout).toContain(why);
          expect(cluster.etcdPids()).toEqual(pids);
          await corruptWal(node);
          await healing.waitForExplanation(node, why);
          expect((await healing.list())?.map(({ id }) => id)).toContain(oldId);
        } finally {
          unmount();
        }
      },
      { repaired: [node], withinMs: 120_000 },
    );
  });
});
