/** A powered-off cluster with a snapshot and a purged early WAL, which can be booted again and again with other damage. */

import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { type EtcdVersion, type TestNode, waitFor } from '../../support/index.js';
import { etcdctl } from '../loopback/etcd-access.js';
import { copyLiveDataDir, powerOff } from '../loopback/faults.js';
import { HealingWorld } from '../loopback/healing-world.js';
import { damageDatabase } from './page-faults.js';

export const memberStates = ['sound', 'database', 'wal', 'wiped'] as const;
type MemberState = (typeof memberStates)[number];

const keyCount = 120;
const keysInSnapshot = 20;
const keysInEarlierDatabase = 30;
const keyOf = (at: number): string => `keys/${String(at).padStart(3, '0')}`;
const valueAt = (at: number): string => `${at}`.padEnd(400, 'v');
const databaseIn = (dataDir: string): string => join(dataDir, 'member', 'snap', 'db');
const earlierDatabase = (node: TestNode): string => join(node.dir, 'earlier.db');

export class DamagedCluster {
  /** Every acknowledged key and value, as etcdctl lists them. */
  static readonly written = Array.from({ length: keyCount }, (_, at) => [keyOf(at), valueAt(at)]).flat();

  private constructor(readonly world: HealingWorld) {}

  static async prepare(version: EtcdVersion, nodes = 3): Promise<DamagedCluster> {
    const world = await HealingWorld.start({
      version,
      nodes,
      arrange: (cluster) =>
        cluster.writeTopology(
          readFileSync(cluster.topologyFile, 'utf8').replace('etcd: {', '$& snapshotCount: 25,'),
        ),
    });
    await writeHistory(world);
    await Promise.all(world.nodes.map(powerOff));
    for (const node of world.nodes) {
      rmSync(walPaths(node)[0]!);
      // Only the disks show what was written, as in the last seconds before a power cut.
      rmSync(join(node.stateDir, 'positions.json'), { force: true });
      rmSync(node.runDir, { recursive: true });
    }
    const prepared = new DamagedCluster(world);
    mkdirSync(prepared.originals);
    for (const path of prepared.directories) copy(path, prepared.originals);
    return prepared;
  }

  /** @param change makes further changes before the agents start */
  async boot(states: readonly MemberState[], change?: (node: TestNode) => void): Promise<void> {
    const { cluster, nodes } = this.world;
    await cluster.killEverything();
    // An agent recognizes a wiped data directory by its inode, which a power cut does not change.
    const dataDirs = nodes.map(({ dataDir }) => dataDir);
    for (const path of this.directories) {
      emptyDirectory(path, dataDirs);
      copy(join(this.originals, basename(path)), dirname(path));
    }
    for (const [at, node] of nodes.entries()) {
      if (states[at] === 'database') damageDatabase(node.dataDir, 'zeroedLeaf');
      if (states[at] === 'wal') damageWal(node, at);
      if (states[at] === 'wiped') rmSync(join(node.dataDir, 'member'), { recursive: true });
      change?.(node);
    }
    await Promise.all(nodes.map((node) => node.startAgent()));
  }

  async read(node: TestNode): Promise<string[]> {
    return (await etcdctl(this.world.cluster, node, ['get', 'keys/', '--prefix'])).trim().split('\n');
  }

  private get originals(): string {
    return join(this.world.cluster.dir, 'originals');
  }

  private get directories(): string[] {
    return [this.world.cluster.stateDir, ...this.world.nodes.map(({ dir }) => dir)];
  }
}

async function writeHistory(world: HealingWorld): Promise<void> {
  const { cluster, nodes } = world;
  const admin = world.admin(nodes[0]!);
  const retry = (request: () => Promise<unknown>) =>
    waitFor(
      'a request to succeed',
      () =>
        request().then(
          () => true,
          () => false,
        ),
      60_000,
    );
  // Deleting a missing key fills the WAL, but not the database.
  while (nodes.some((node) => walPaths(node).length < 2))
    await retry(() => admin.delete('x'.repeat(1_000_000)));
  for (let at = 0; at < keyCount; at++) {
    if (at === keysInSnapshot) {
      cluster.writeTopology(
        `${readFileSync(cluster.topologyFile, 'utf8')}snapshots: { every: 24h, minFreeBytes: 0 }\n`,
      );
      await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge']);
      const hasSnapshot = async () =>
        /"verified": ?\{/.test((await cluster.coordinator(['snapshot', 'list', '-o', 'json'])).stdout);
      await world.withEventsOnFailure(waitFor('a verified snapshot', hasSnapshot, 120_000, 1_000));
    }
    if (at === keysInEarlierDatabase)
      for (const node of nodes) {
        const copied = copyLiveDataDir(node);
        copyFileSync(databaseIn(copied), earlierDatabase(node));
        rmSync(copied, { recursive: true });
      }
    await retry(() => admin.put(keyOf(at), valueAt(at)));
  }
  for (const node of nodes) await retry(() => world.admin(node).linearizableRead());
}

/**
 * Each member loses other entries. etcd rejects a flipped byte, but takes zeros for the end of the log. The database goes
 * back to before the damage, because it would otherwise make the WAL unnecessary.
 */
function damageWal(node: TestNode, at: number): void {
  const path = walPaths(node).at(-1)!;
  const wal = readFileSync(path);
  const offset = wal.indexOf(keyOf(50 + 20 * at));
  if (at === 1) wal[offset]! ^= 1;
  else wal.fill(0, offset - (offset % 512), offset + 1024);
  writeFileSync(path, wal.subarray(0, offset + 1024), { flag: 'r+' });
  copyFileSync(earlierDatabase(node), databaseIn(node.dataDir));
}

function walPaths({ dataDir }: TestNode): string[] {
  const directory = join(dataDir, 'member', 'wal');
  return readdirSync(directory)
    .filter((name) => name.endsWith('.wal'))
    .sort()
    .map((name) => join(directory, name));
}

/** The `kept` subdirectories are emptied instead of deleted. */
function emptyDirectory(directory: string, kept: readonly string[]): void {
  for (const path of readdirSync(directory).map((name) => join(directory, name))) {
    if (kept.includes(path)) emptyDirectory(path, kept);
    else rmSync(path, { recursive: true });
  }
}

function copy(from: string, to: string): void {
  execFileSync('cp', ['-a', '--sparse=always', from, to]);
}
