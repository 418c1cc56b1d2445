/**
 * Injects scenario faults into the simulator. Each fault takes effect at one instant. Those that take time, such as a
 * manual repair, continue in the background.
 */
import { clusterId, memberId } from '@etcd-agent/etcd';
import type { Fault, FaultKind, FaultTarget } from '../../scenarios/scenario.js';
import type { AgentHost } from './agent-core.js';
import { epochMs } from './clock.js';
import { type AlarmType, cloneDisk, corruptSilently, diskCorruptions } from './etcd-disk.js';
import { addOrphanMember, disarmNoSpaceAlarms, repairManually } from './operator.js';
import type { SimCluster } from './sim-cluster.js';
import type { DiskCopy } from './sim-disk.js';
import { addressOf, nodeName } from './sim-identities.js';

/** The IDs in the data of a foreign cluster. */
const foreign = { clusterId: clusterId('f0f0f0f0f0f0f0f0'), memberId: memberId('0f0f0f0f0f0f0f0f') };

/** The operator's retry interval. */
const requestRetryMs = 2_000;
/** Without an alarm, agents compare the keys of running members within this time. */
const comparedMs = 60 * 60_000;

type HealStore = AgentHost['heal'];

type Injectors = { readonly [K in FaultKind]: (fault: Extract<Fault, { kind: K }>) => void | Promise<void> };

export class SimFaults {
  readonly #roles = new Map<string, string>();
  readonly #copies = new Map<string, DiskCopy>();
  readonly #background = new Set<Promise<void>>();
  /**
   * When the last timed fault, such as a suspended agent or a power cut, ends. In milliseconds since the start of the
   * run.
   */
  longestMs = 0;

  readonly #first: number;
  #added = 0;

  private constructor(private readonly cluster: SimCluster) {
    this.#first = cluster.nodes.length;
  }

  /** Assigns the roles from the cluster's current state. */
  static async of(cluster: SimCluster): Promise<SimFaults> {
    const faults = new SimFaults(cluster);
    const leader = (await cluster.leader()) ?? cluster.nodes[0]!;
    const [follower, secondFollower] = cluster.nodes.filter((node) => node !== leader);
    faults.#roles.set('leader', leader);
    faults.#roles.set('follower', follower!);
    faults.#roles.set('secondFollower', secondFollower!);
    return faults;
  }

  nodesOf(target: FaultTarget): readonly string[] {
    if (target === 'all') return this.cluster.nodes;
    return [this.#roles.get(target) ?? target];
  }

  #nodes(targets: readonly FaultTarget[]): readonly string[] {
    return targets.flatMap((target) => this.nodesOf(target));
  }

  async inject(fault: Fault): Promise<void> {
    const { cluster } = this;
    const forMs = 'forMs' in fault ? fault.forMs : 0;
    this.longestMs = Math.max(this.longestMs, cluster.clock.nowMs + forMs);
    cluster.log.add('fault', JSON.stringify(fault));
    await (this.#injectors[fault.kind] as (fault: Fault) => void | Promise<void>)(fault);
  }

  /** Whether all background faults have finished. */
  get quiet(): boolean {
    return this.#background.size === 0;
  }

  #each(target: FaultTarget, act: (node: string) => void): void {
    for (const node of this.nodesOf(target)) act(node);
  }

  #host(node: string) {
    return this.cluster.host(node);
  }

  #damage(target: FaultTarget, damage: keyof typeof diskCorruptions): void {
    this.#each(target, (node) => {
      const { service, disk } = this.#host(node);
      service.kill();
      const member = disk.member(this.cluster.dataDir);
      if (member !== undefined) member.damage = diskCorruptions[damage];
    });
  }

  /** Sends an operator request to an agent, retrying until it succeeds. */
  #request(node: string, change: Parameters<HealStore['change']>[0], onResponse = () => {}): void {
    const { clock } = this.cluster;
    let responded = false;
    const sendRequest = (): void => {
      if (responded) return;
      const { process, host, reconciler } = this.#host(node).agent ?? {};
      if (reconciler !== undefined && process?.running === true)
        void host!.heal.change(change).then(() => {
          responded = true;
          reconciler.healer.wake();
          onResponse();
        });
      clock.after(requestRetryMs, sendRequest);
    };
    sendRequest();
  }

  /** Returns false if there was no leader to raise the alarm. */
  #raise(type: AlarmType, node: string): boolean {
    const memberId = this.#host(node).disk.member(this.cluster.dataDir)?.memberId;
    return memberId !== undefined && this.cluster.etcd.raiseAlarm(type, memberId);
  }

  #inBackground(work: Promise<void>): void {
    const { log } = this.cluster;
    const watched = work
      .catch((error: unknown) => log.add('fault', `by hand: ${(error as Error).message}`))
      .finally(() => this.#background.delete(watched));
    this.#background.add(watched);
  }

  #newNode(): string {
    this.#added += 1;
    return nodeName(this.#first + this.#added - 1);
  }

  readonly #injectors: Injectors = {
    kill: ({ on }) => this.#each(on, (node) => this.#host(node).service.kill()),
    hang: ({ on }) => this.#each(on, (node) => this.#host(node).service.hang()),
    stopByHand: ({ on }) => this.#each(on, (node) => this.#host(node).service.stop(10_000)),
    wipe: ({ on, etcd }) =>
      this.#each(on, (node) => {
        const { service, disk } = this.#host(node);
        if (etcd === 'killed') service.kill();
        disk.unlink(`${this.cluster.dataDir}/member`);
      }),
    corruptWal: ({ on }) => this.#damage(on, 'walChecksum'),
    truncateBolt: ({ on }) => this.#damage(on, 'freePages'),
    copyDisk: ({ on }) =>
      this.#each(on, (node) => {
        this.#copies.set(node, this.#host(node).disk.copy());
      }),
    rollBack: ({ on }) =>
      this.#each(on, (node) => {
        const copy = this.#copies.get(node);
        const host = this.#host(node);
        host.powerCut(15_000);
        if (copy !== undefined) host.disk.restore(copy);
      }),
    putBack: ({ on }) =>
      this.#each(on, (node) => {
        const copy = this.#copies.get(node);
        const { disk, service } = this.#host(node);
        // Only the agent starts an etcd that runs under its own supervisor.
        const starts = service.flavour === 'systemd';
        service.stop(10_000, () => {
          if (copy !== undefined) disk.restoreMember(copy, this.cluster.dataDir);
          if (starts) service.start();
        });
      }),
    putUnder: ({ on }) =>
      this.#each(on, (node) => {
        const copy = this.#copies.get(node);
        const { disk, service } = this.#host(node);
        if (copy !== undefined) disk.restoreMember(copy, this.cluster.dataDir);
        service.kill();
      }),
    removeMember: async ({ on }) => {
      const members = await this.cluster.members();
      for (const node of this.nodesOf(on)) {
        const id = members?.find(({ name }) => name === node)?.id;
        const through = this.cluster.nodes.find(
          (each) => each !== node && !this.cluster.network.isOffline(each),
        );
        if (id === undefined || through === undefined) continue;
        const admin = this.cluster.client(through);
        await this.cluster.settle(admin.memberRemove(id), 5_000).catch(() => undefined);
        admin.close();
      }
    },
    replaceMember: ({ on }) =>
      this.#each(on, (node) => {
        const at = new Date(epochMs + this.cluster.clock.nowMs).toISOString();
        // The cluster looks healthy until the request is stored, but the next round must not begin yet.
        this.#inBackground(
          new Promise((stored) =>
            this.#request(node, (memory) => ({ ...memory, order: { by: 'operator', at } }), stored),
          ),
        );
      }),
    addForNobody: () => this.#inBackground(addOrphanMember(this.cluster)),
    foreignData: ({ on }) =>
      this.#each(on, (node) => {
        const { service, disk } = this.#host(node);
        const { dataDir } = this.cluster;
        const member = disk.member(dataDir);
        if (member === undefined) return;
        service.kill();
        disk.unlink(`${dataDir}/member`);
        disk.putMember(dataDir, { ...cloneDisk(member), ...foreign });
      }),
    loseAddress: ({ on, forMs }) =>
      this.#each(on, (node) => {
        const host = this.#host(node);
        host.powerCut(forMs);
        host.machine.addresses.splice(0, 1);
      }),
    regainAddress: ({ on }) =>
      this.#each(on, (node) => this.#host(node).machine.addresses.unshift(addressOf(node))),
    reinstall: ({ on, forMs }) =>
      this.#each(on, (node) => {
        const host = this.#host(node);
        const spec = this.cluster.specs.get(node)!;
        const previous = host.disk.member(this.cluster.dataDir)?.memberId ?? spec.memberId;
        const replacement = { ...spec, generation: spec.generation + 1, replaces: previous };
        this.#inBackground(host.reinstall(replacement, forMs));
      }),
    loseConf: ({ on }) =>
      this.#each(on, (node) => {
        const { service, disk, paths } = this.#host(node);
        service.kill();
        disk.unlink(paths.etcdConfigDir);
      }),
    newDisk: ({ on }) =>
      this.#each(on, (node) => {
        const { service, disk } = this.#host(node);
        service.kill();
        disk.mountNew(this.cluster.dataDir);
      }),
    acceptDisk: ({ on }) =>
      this.#each(on, (node) => {
        const { disk } = this.#host(node);
        const { dataDir } = this.cluster;
        const { id } = disk.deviceOf(dataDir);
        this.#request(node, (memory) => ({ ...memory, fileSystem: { dataDir, id } }));
      }),
    raiseNospace: ({ on }) => this.#each(on, (node) => this.#raise('NOSPACE', node)),
    makeRoom: ({ on }) =>
      this.#each(on, (node) => this.#inBackground(disarmNoSpaceAlarms(this.cluster, node))),
    diverge: ({ on, silently }) =>
      this.#each(on, (node) => {
        const member = this.#host(node).disk.member(this.cluster.dataDir);
        if (member === undefined) return;
        corruptSilently(member, 'diverged', 'behind its back');
        if (silently !== true && !this.#raise('CORRUPT', node))
          this.longestMs = Math.max(this.longestMs, this.cluster.clock.nowMs + comparedMs);
      }),
    partition: ({ from, to, oneWay }) => {
      const { network } = this.cluster;
      for (const one of this.#nodes(from))
        for (const other of this.#nodes(to)) {
          network.cut(one, other);
          if (!oneWay) network.cut(other, one);
        }
    },
    silence: ({ on }) => this.#each(on, (node) => this.cluster.network.disconnect(node)),
    mendNetwork: () => this.cluster.network.healAll(),
    powerCut: ({ on, forMs }) => this.#each(on, (node) => this.#host(node).powerCut(forMs)),
    killAgent: ({ on, forMs }) => this.#each(on, (node) => this.#host(node).killAgent(forMs)),
    stopAgent: ({ on, forMs }) => this.#each(on, (node) => this.#host(node).stopAgent(forMs)),
    repairByHand: ({ on }) =>
      this.#each(on, (node) => this.#inBackground(repairManually(this.cluster, node))),
    pause: ({ on, forMs }) =>
      this.#each(on, (node) => {
        const until = new Date(epochMs + this.cluster.clock.nowMs + forMs).toISOString();
        this.#request(node, (memory) => ({
          ...memory,
          pause: { until, reason: 'maintenance', by: 'operator' },
        }));
      }),
    restore: ({ without = [], from }) =>
      this.#inBackground(this.cluster.operator.restore(this.#nodes(without), from && this.nodesOf(from)[0])),
    undoRestore: ({ without = [] }) => this.#inBackground(this.cluster.operator.undo(this.#nodes(without))),
    resumeRestore: () => this.#inBackground(this.cluster.operator.resume()),
    changeSettings: () => this.#inBackground(this.cluster.operator.changeSettings()),
    exchangeEtcd: ({ on, to }) => this.#each(on, (node) => this.#host(node).installEtcdVersion(to)),
    upgrade: ({ to }) => this.#inBackground(this.cluster.operator.upgrade(to)),
    moveNode: ({ on }) => this.#each(on, (node) => this.#inBackground(this.cluster.operator.move(node))),
    addNode: () => this.#inBackground(this.cluster.operator.add(this.#newNode())),
    replaceNode: ({ on }) => this.#inBackground(this.cluster.operator.add(this.#newNode(), this.nodesOf(on))),
    killCoordinator: ({ forMs }) => this.cluster.operator.interrupt(forMs),
    resume: ({ on }) =>
      this.#each(on, (node) => {
        this.#request(node, ({ pause: _, ...memory }) => memory);
      }),
  };
}
