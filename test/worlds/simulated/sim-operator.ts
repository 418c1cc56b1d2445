/** An operator who edits the topology file, runs coordinator commands and repeats each one until it succeeds. */
import type { MemberSpec } from '@etcd-agent/protocol';
import type { SimChance } from './chance.js';
import type { EtcdDisk } from './etcd-disk.js';
import type { SimCluster } from './sim-cluster.js';
import { type CoordinatorCommand, stateDir } from './sim-coordinator.js';
import { addressOf, movedAddress } from './sim-identities.js';
import { SimProcess } from './sim-process.js';

const triesMax = 100;
const topologyFile = '/simulated/cluster.yaml';
const snapshotFile = '/simulated/snapshot.db';
/** Refusals of an undo that no retry can change. */
const finalRefusal = /no record of a restore that can be undone|but a quorum requires/;

const commonFlags = { yes: true, confirm: 'sim', dryRun: false, timeoutMs: 60_000 };
const undoFlags = {
  ...commonFlags,
  resume: false,
  exact: false,
  restoreUsers: false,
  force: false,
  unsupported: [],
};
const restoreFlags = {
  ...undoFlags,
  snapshot: snapshotFile,
  until: undefined,
  bumpRevision: undefined,
  skipHashCheck: false,
  moveAside: undefined,
  recoveryFile: undefined,
  credentialsFile: undefined,
};
const rollingFlags = { ...commonFlags, canary: undefined, soakMs: 0, exitCode: false };
const applyFlags = { ...rollingFlags, file: topologyFile, noRestart: false, disconnectClients: false };

export class SimOperator {
  /** The delay before the operator reruns a failed command. */
  retryMs = 5_000;
  /** The nodes in the topology file, with their addresses. */
  readonly addresses: Map<string, string>;
  heartbeatInterval: number;
  #awayMs = 0;
  #changes = 0;
  /** Settles when all work started so far has finished. */
  #started: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly cluster: SimCluster,
    private readonly chance: SimChance,
    private readonly initial: MemberSpec,
  ) {
    this.addresses = new Map(initial.agents.map(({ name, address }) => [name, address]));
    this.heartbeatInterval = initial.etcd.heartbeatInterval;
    this.#writeTopology(`${stateDir}/cluster.yaml`);
  }

  /** Stays true if the operator has given up. */
  get isChanging(): boolean {
    return this.#changes > 0;
  }

  /** Kills the running command. The operator runs the next one `forMs` later. */
  interrupt(forMs: number): void {
    this.#awayMs = forMs;
    this.cluster.coordinator.kill();
  }

  /** Saves a snapshot of `from`, by default of the member with the highest revision, and restores it. */
  restore(without: readonly string[], from?: string): Promise<void> {
    const { commands, coordinator, snapshots } = this.cluster;
    return this.#operate(
      'restore',
      without,
      (context) => commands.restoreHandler(context, { ...restoreFlags, without }),
      () => coordinator.write(snapshotFile, snapshots.save(this.#snapshotSource(from)).file),
    );
  }

  undo(without: readonly string[]): Promise<void> {
    return this.#operate('restore undo', without, (context) =>
      this.cluster.commands.restoreUndoHandler(context, { ...undoFlags, without }),
    );
  }

  /** Waits for the earlier commands, then runs `restore --resume` until every agent is updated. */
  async resume(): Promise<void> {
    await this.#started;
    await this.#retry(async () => {
      await this.#resumeOnce();
      this.#requireUpdated([]);
    });
  }

  changeSettings(): Promise<void> {
    return this.#change(() => {
      this.heartbeatInterval += 10;
      return this.#apply();
    });
  }

  move(node: string): Promise<void> {
    return this.#change(() => {
      this.cluster.host(node).machine.addresses.push(movedAddress(node));
      this.addresses.set(node, movedAddress(node));
      return this.#apply();
    });
  }

  /** The `replaced` nodes leave once the new node has joined. */
  add(node: string, replaced: readonly string[] = []): Promise<void> {
    const { cluster } = this;
    return this.#change(async () => {
      this.addresses.set(node, addressOf(node));
      await this.#apply(replaced);
      await cluster.addHost(node);
      await this.#complete('bootstrap', (context) =>
        cluster.commands.bootstrapHandler(context, {
          ...commonFlags,
          reset: false,
          disconnectClients: false,
        }),
      );
    });
  }

  remove(node: string): Promise<void> {
    // The exit code is 3: simulated agents have no client certificate to revoke, and two members do not restart unasked.
    return this.#change(() => this.#apply([node], 'degraded'));
  }

  upgrade(version: string): Promise<void> {
    const { commands, hosts } = this.cluster;
    return this.#change(() => {
      for (const host of hosts.values()) host.installEtcdVersion(version);
      return this.#complete('upgrade', (context) =>
        commands.upgradeHandler(context, { ...rollingFlags, snapshot: undefined, disconnectClients: false }),
      );
    });
  }

  #apply(remove: readonly string[] = [], tolerated?: 'degraded'): Promise<void> {
    const { applyHandler } = this.cluster.commands;
    for (const node of remove) this.addresses.delete(node);
    this.#writeTopology(topologyFile);
    // The remaining flags belong to `--converge`.
    const flags = { ...applyFlags, remove } as unknown as Parameters<typeof applyHandler>[1];
    return this.#complete('apply', (context) => applyHandler(context, flags), tolerated);
  }

  #writeTopology(path: string): void {
    const { commands, coordinator } = this.cluster;
    const { cluster, etcd, healing } = this.initial;
    const { dataDir, electionTimeout } = etcd;
    const topology = {
      name: cluster.name,
      nodes: [...this.addresses].map(([name, address]) => ({ name, address })),
      etcd: { dataDir, electionTimeout, heartbeatInterval: this.heartbeatInterval },
      healing: commands.healingSettings(healing),
    };
    coordinator.write(path, JSON.stringify(topology));
  }

  /** Changes run in order, because each builds on the topology of the previous one. */
  async #change(change: () => Promise<void>): Promise<void> {
    this.#changes += 1;
    await this.#track(this.#started.then(change));
    this.#changes -= 1;
  }

  #complete(name: string, command: CoordinatorCommand, tolerated?: 'degraded'): Promise<void> {
    return this.#retry(async () => {
      const exit = await this.cluster.coordinator.run(name, command);
      if (exit !== 'ok' && exit !== tolerated) throw new Error(`the exit status is ${exit}`);
      this.#requireUpdated([]);
    });
  }

  /** An interrupted operation can be resumed with `restore --resume` or with the original command. */
  #operate(
    name: string,
    without: readonly string[],
    command: CoordinatorCommand,
    prepare = () => {},
  ): Promise<void> {
    const { coordinator } = this.cluster;
    let id: string | undefined;
    const attempt = async () => {
      if (coordinator.isBusy) throw new Error('another command is running');
      if (id === undefined) {
        const earlier = coordinator.operations.size;
        prepare();
        await coordinator.run(name, command).finally(() => {
          id = [...coordinator.operations.keys()][earlier];
        });
      } else if (coordinator.record.underWay?.id === id && this.chance.happens(0.5))
        await coordinator.run(name, command);
      else await this.#resumeOnce();
      this.#requireUpdated(without);
    };
    return this.#track(this.#retry(attempt));
  }

  #resumeOnce(): Promise<string> {
    const { commands, coordinator } = this.cluster;
    return coordinator.run('restore --resume', (context) =>
      commands.restoreHandler(context, { ...restoreFlags, without: [], resume: true }),
    );
  }

  /** Stands in for `coordinator status`, which reports agents that have missed a spec. */
  #requireUpdated(without: readonly string[]): void {
    const { cluster } = this;
    for (const node of cluster.nodes)
      if (
        !without.includes(node) &&
        (cluster.host(node).spec()?.generation ?? 0) < cluster.coordinator.record.generation
      )
        throw new Error(`${node} was not updated`);
  }

  #track(work: Promise<void>): Promise<void> {
    this.#started = Promise.allSettled([this.#started, work]);
    return work;
  }

  async #retry(attempt: () => Promise<void>): Promise<void> {
    const { cluster } = this;
    const clock = cluster.clock.forProcess(new SimProcess('person'));
    for (let tries = 0; tries < triesMax; tries++) {
      try {
        return await attempt();
      } catch (error) {
        if (finalRefusal.test(cluster.onCommandError('the command', error))) return;
      }
      await clock.sleep(Math.max(this.retryMs, this.#awayMs));
      this.#awayMs = 0;
    }
    throw new Error(`gave up after ${triesMax} tries`);
  }

  #snapshotSource(from: string | undefined): EtcdDisk {
    const { etcd, dataDir, nodes } = this.cluster;
    const disks = nodes.flatMap((node) => {
      const disk = this.cluster.host(node).disk.member(dataDir);
      const runs = etcd.running().some((each) => each.node === node && each.ready && each.disk === disk);
      return disk !== undefined && (from === undefined ? runs : from === node) ? [disk] : [];
    });
    const [newest] = disks.sort((a, b) => b.applied.revision - a.applied.revision);
    if (newest === undefined) throw new Error('no member can provide a snapshot');
    return newest;
  }
}
