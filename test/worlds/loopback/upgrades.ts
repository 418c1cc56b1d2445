/** The two ways in which a test cluster gets another etcd version: an uploaded archive, or replaced binaries. */
import { mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import {
  type EtcdArchive,
  type EtcdVersion,
  etcdArchive,
  etcdBinaries,
  expectExit,
  type ProgramOutcome,
  type TestCluster,
  type TestNode,
  waitFor,
} from '../../support/index.js';
import { HealingWorld, type HealingWorldOptions } from './healing-world.js';

const upgradeMsMax = 400_000;

/** A cluster whose topology installs etcd from an archive. */
export class UpgradeWorld {
  world!: HealingWorld;
  private topology = '';
  /** Each version is packed once: a second archive would have another checksum, and be uploaded again. */
  private readonly archives = new Map<EtcdVersion, EtcdArchive>();

  /** `settings` is inserted into the topology's `etcd:` mapping. Returns a function that closes the cluster. */
  async start(
    version: EtcdVersion,
    settings = '',
    options: HealingWorldOptions = {},
  ): Promise<() => Promise<void>> {
    this.world = await HealingWorld.start({
      healing: { hang: '1m' },
      ...options,
      version,
      arrange: (cluster) => {
        options.arrange?.(cluster);
        for (const node of cluster.nodes) node.configure({ etcdBinary: 'auto' });
        this.topology = readFileSync(cluster.topologyFile, 'utf8').replace('etcd: {', `etcd: { ${settings}`);
        this.writeTopology(cluster, version);
      },
    });
    return () => this.world.close();
  }

  node(index: number): TestNode {
    return this.world.nodes[index]!;
  }

  run(...args: string[]): Promise<ProgramOutcome> {
    return this.world.cluster.coordinator(args, { timeoutMs: upgradeMsMax });
  }

  /** Selects the target of the next upgrade. */
  async select(target: EtcdVersion | EtcdArchive): Promise<void> {
    const { cluster } = this.world;
    this.writeTopology(cluster, target);
    await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge']);
  }

  upgrade(flag: '--yes' | '--dry-run'): Promise<ProgramOutcome> {
    return this.run('upgrade', '--snapshot', this.world.cluster.dir, flag);
  }

  /** Kills `upgrade` while it watches this canary. */
  async upgradeOnly({ name }: TestNode): Promise<void> {
    const { cluster } = this.world;
    const args = ['upgrade', '--yes', '--canary', name, '--soak', '5m'];
    const running = cluster.startCoordinator(args, { timeoutMs: upgradeMsMax });
    const done = `Restart ${name}: done`;
    running.onLine((line) => {
      if (line.startsWith(done)) running.kill('SIGKILL');
    });
    expect((await running.ended).stderr).toContain(done);
  }

  async changeWithoutOutage(version: EtcdVersion): Promise<void> {
    await this.select(version);
    await this.world.roundWithoutOutage(async () => expectExit(await this.upgrade('--yes'), 0));
    await this.expectVersions(...this.world.nodes.map(() => version));
    expect(this.world.cluster.record()).toMatchObject({ etcdVersion: version });
  }

  /** Waits for each member to respond, and compares the versions in the order of the nodes. */
  async expectVersions(...versions: EtcdVersion[]): Promise<void> {
    const statuses = await Promise.all(
      this.world.nodes.map((node) =>
        waitFor(`a response from ${node.name}`, () => this.world.status(node), 60_000),
      ),
    );
    expect(statuses.map(({ version }) => version)).toEqual(versions);
  }

  private writeTopology(cluster: TestCluster, target: EtcdVersion | EtcdArchive): void {
    if (typeof target === 'string' && !this.archives.has(target))
      this.archives.set(target, etcdArchive(cluster.dir, target));
    const archive = typeof target === 'string' ? this.archives.get(target) : target;
    const install = JSON.stringify({ from: 'file', ...archive });
    cluster.writeTopology(this.topology.replace('etcd: {', `etcd: { install: ${install},`));
  }
}

/** Replaces the node's etcd and its tools, as a package manager would. The first call must precede the agent's start. */
export function installBinaries(node: TestNode, version: EtcdVersion): void {
  const directory = join(node.dir, 'programs');
  mkdirSync(directory, { recursive: true });
  for (const name of ['etcd', 'etcdctl', 'etcdutl']) {
    rmSync(join(directory, name), { force: true });
    symlinkSync(join(dirname(etcdBinaries(version).etcd), name), join(directory, name));
  }
  node.configure({ etcdBinary: join(directory, 'etcd') });
}
