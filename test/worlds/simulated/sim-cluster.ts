/**
 * A simulated cluster: hosts with agents and etcds, bootstrapped by the real agent code, and its externally visible
 * state. Faults are in sim-faults.ts and invariants in invariants.ts.
 */
import { bootstrapMemberId, clusterIdOf, type Member } from '@etcd-agent/etcd';
import {
  type HealingPolicy,
  healingPolicySchema,
  type MaintenancePolicy,
  type MemberSpec,
} from '@etcd-agent/protocol';
import { type AgentCore, type HealerDependencies, loadAgentCore } from './agent-core.js';
import type { SimChance } from './chance.js';
import { SimClock } from './clock.js';
import { type ClusterRecord, type CoordinatorCore, loadCoordinatorCore } from './coordinator-core.js';
import type { SimAdmin } from './etcd-admin.js';
import { EtcdModel, type EtcdObserver } from './etcd-model.js';
import { SimNetwork } from './network.js';
import { SimCoordinator } from './sim-coordinator.js';
import { type AgentAction, SimHost } from './sim-host.js';
import { addressOf, nodeAddress, nodeAtAddress, nodeName, type SimPki, simPki } from './sim-identities.js';
import { SimLog } from './sim-log.js';
import { SimOperator } from './sim-operator.js';
import type { ServiceManagerKind } from './sim-services.js';
import type { SimSlowDisks } from './sim-slow-disks.js';
import { SimSnapshots } from './sim-snapshots.js';

export interface SimClusterOptions {
  readonly chance: SimChance;
  readonly nodes: 1 | 2 | 3 | 5;
  /** For example "3.4.23". */
  readonly version: string;
  readonly flavour: ServiceManagerKind;
  readonly policy?: Partial<HealingPolicy>;
  readonly maintenance?: MaintenancePolicy | undefined;
  readonly quotaBytes?: number;
  readonly snapshotCount?: number;
  readonly defragmentMs?: () => number;
  /** If omitted, the agents cannot read etcd's counters. */
  readonly slowDisks?: SimSlowDisks;
  readonly observer: EtcdObserver;
  readonly parts?: (core: AgentCore) => Partial<HealerDependencies>;
  /** Plants a bug in every record that the coordinator saves. */
  readonly editRecord?: (record: ClusterRecord) => ClusterRecord;
  readonly onAction: (node: string, action: AgentAction) => void;
}

/** The host of the clients and the operator. It is outside the cluster and can reach every node. */
const outsideHost = 'operator';
const dataDir = '/var/lib/etcd/default.etcd';
const agentStartMs = 500;
export const keysDiffer = 'the keys of the members differ';
const adminMs = 1_000;

export class SimCluster {
  readonly clock: SimClock;
  readonly network: SimNetwork;
  readonly log: SimLog;
  readonly etcd: EtcdModel;
  readonly hosts = new Map<string, SimHost>();
  readonly dataDir = dataDir;
  /** Peer URLs that an operator is currently adding. The invariants cover only members that agents add. */
  readonly byHand = new Set<string>();

  readonly snapshots = new SimSnapshots();
  readonly coordinator: SimCoordinator;
  readonly operator: SimOperator;
  readonly #nodes = new Map<string, string>();

  private constructor(
    readonly options: SimClusterOptions,
    /** The latest spec that each node of the topology has accepted. */
    readonly specs: Map<string, MemberSpec>,
    private readonly core: AgentCore,
    readonly commands: CoordinatorCore,
    readonly pki: SimPki,
  ) {
    const { chance, version } = options;
    this.clock = new SimClock();
    this.network = new SimNetwork(chance.stream('network'));
    this.log = new SimLog(this.clock);
    this.etcd = new EtcdModel({
      clock: this.clock,
      chance: chance.stream('etcd'),
      network: this.network,
      version,
      hostOf: (url) => this.nodeOf(url),
      observer: options.observer,
      defragmentMs: options.defragmentMs,
      snapshotCount: options.snapshotCount,
    });
    const [first] = specs.values();
    this.coordinator = new SimCoordinator(this, chance.stream('coordinator'), first!);
    this.operator = new SimOperator(this, chance.stream('operator'), first!);
  }

  /** Returns a bootstrapped, healthy cluster with an agent on every host. */
  static async start(options: SimClusterOptions): Promise<SimCluster> {
    const core = await loadAgentCore();
    const cluster = new SimCluster(
      options,
      specsOf(options),
      core,
      await loadCoordinatorCore(),
      await simPki(),
    );
    for (const [node, spec] of cluster.specs)
      await cluster.settle(cluster.#newHost(node).bootstrap(spec), 30_000);
    for (const host of cluster.hosts.values()) host.startAgent();
    if (!(await cluster.becomesHealthy(60_000))) throw new Error('the cluster did not come up');
    return cluster;
  }

  #newHost(node: string): SimHost {
    const { options, clock, network, etcd, log, core } = this;
    const host = new SimHost({
      ...{ node, core, clock, network, etcd, log },
      address: addressOf(node),
      chance: options.chance.stream(node),
      identity: this.pki.nodes.get(node)!,
      version: options.version,
      flavour: options.flavour,
      parts: { ...core.defaultHealerDependencies, ...options.parts?.(core) },
      listening: (peer) => this.hosts.get(peer)?.listening() ?? 'refused',
      snapshots: this.snapshots,
      onSpec: (spec) => {
        if (this.coordinator.record.members.some(({ name }) => name === node)) this.specs.set(node, spec);
      },
      slowDisks: options.slowDisks,
      onAction: options.onAction,
    });
    this.hosts.set(node, host);
    this.coordinator.enrol(node);
    return host;
  }

  /** Creates and enrolls a host. Its agent then waits for a spec. */
  async addHost(node: string): Promise<void> {
    const host = this.#newHost(node);
    host.installEtcdVersion(this.host(this.nodes[0]!).packagedEtcdVersion);
    const { clock } = await host.enrol();
    host.startAgent();
    await clock.sleep(agentStartMs);
  }

  /** Logs an error of a command or its handler, and returns the text. A programming error fails the run. */
  onCommandError(source: string, error: unknown): string {
    const where = error instanceof this.commands.Failure ? (error.parts.where ?? []) : [];
    const text = [(error as Error).message, ...where].join('; ');
    this.log.add('operator', `${source} failed: ${text}`);
    if (error instanceof TypeError || error instanceof RangeError)
      this.clock.after(0, () => {
        throw error;
      });
    return text;
  }

  /** The nodes that have a spec. A new node appears in the topology before that. */
  get nodes(): readonly string[] {
    return [...this.specs.keys()];
  }

  host(node: string): SimHost {
    const host = this.hosts.get(node);
    if (host === undefined) throw new RangeError(`no host ${node}`);
    return host;
  }

  /** The node that a peer or client URL points to. */
  nodeOf(url: string): string {
    let node = this.#nodes.get(url);
    if (node === undefined) {
      const { hostname } = new URL(url);
      node = nodeAtAddress(hostname) ?? hostname;
      this.#nodes.set(url, node);
    }
    return node;
  }

  /** Returns a client of one node's etcd, by default from outside the cluster. */
  client(node: string, from = outsideHost): SimAdmin {
    return this.etcd.admin(from, this.specs.get(node)!.etcd.advertiseClientURLs[0]!, adminMs);
  }

  /** Advances simulated time until the promise settles. */
  async settle<T>(promise: Promise<T>, limitMs: number): Promise<T> {
    let outcome: { value: T } | { error: unknown } | undefined;
    promise.then(
      (value) => {
        outcome = { value };
      },
      (error: unknown) => {
        outcome = { error };
      },
    );
    await this.clock.runUntilDone(() => outcome !== undefined, this.clock.nowMs + limitMs);
    if (outcome === undefined) throw new Error(`no result within ${limitMs} ms`);
    if ('error' in outcome) throw outcome.error;
    return outcome.value;
  }

  /** Returns the member list from the first node that serves a linearizable read. */
  async members(): Promise<readonly Member[] | undefined> {
    for (const node of this.nodes) {
      const admin = this.client(node);
      try {
        await this.settle(admin.linearizableRead(), 2 * adminMs);
        return await this.settle(admin.memberList({ linearizable: true }), 2 * adminMs);
      } catch {
        // Try the next node.
      } finally {
        admin.close();
      }
    }
    return undefined;
  }

  /** Returns the node whose etcd serves a linearizable read and reports itself as the leader. */
  async leader(): Promise<string | undefined> {
    for (const node of this.nodes) {
      const admin = this.client(node);
      try {
        await this.settle(admin.linearizableRead(), 2 * adminMs);
        const { leader, memberId } = await this.settle(admin.status(), 2 * adminMs);
        if (leader === memberId) return node;
      } catch {
        // Try the next node.
      } finally {
        admin.close();
      }
    }
    return undefined;
  }

  /** Advances simulated time until the cluster is healthy, for at most `limitMs`. */
  async becomesHealthy(limitMs: number): Promise<boolean> {
    const endMs = this.clock.nowMs + limitMs;
    while (this.clock.nowMs < endMs) {
      if ((await this.healthProblem()) === undefined) return true;
      await this.clock.runUntil(this.clock.nowMs + 1_000);
    }
    return false;
  }

  /** The rules on which a node's agent is waiting. */
  waitingRules(node: string): readonly string[] {
    const plan = this.host(node).agent?.reconciler?.healer.lastAssessment()?.plan;
    return plan?.waiting.map(({ rule }) => rule) ?? [];
  }

  /**
   * Describes the first health problem. Returns undefined if every node is a healthy voter with the same keys, no alarm
   * is active and every agent is idle.
   */
  async healthProblem(): Promise<string | undefined> {
    for (const host of this.nodes.map((node) => this.host(node))) {
      if (host.service.process?.ready !== true) return `etcd of ${host.node} is not ready`;
      if (host.service.isStopping) return `etcd of ${host.node} is stopping`;
      const running = this.etcd.running().find(({ node }) => node === host.node);
      if (running === undefined || running.disk !== host.disk.member(dataDir))
        return `${host.node} no longer has the data that its etcd has open`;
      if (this.operator.isChanging) return 'a cluster change is still in progress';
      const { generation, clusterId, underWay } = this.coordinator.record;
      if (running.disk?.clusterId !== clusterId) return `etcd of ${host.node} belongs to a previous cluster`;
      if (underWay !== undefined) return `${underWay.kind} is still in progress`;
      if ((host.spec()?.generation ?? 0) < generation)
        return `${host.node} has not received generation ${generation}`;
      const listening = host.listening();
      if (typeof listening === 'string' || !listening.process.running)
        return `the agent of ${host.node} does not answer`;
      if (host.awaitsReplacement()) return `${host.node} has not begun the requested replacement`;
      const { etcd, intent } = listening.peerView();
      if (etcd !== 'healthy' || intent !== 'none')
        return `${host.node} reports: etcd ${etcd}, intent ${intent}`;
    }
    const members = await this.members();
    if (members === undefined) return 'no linearizable list';
    const voters = members.filter(({ role, started }) => role === 'voter' && started).map(({ name }) => name);
    if (members.length !== this.nodes.length || [...voters].sort().join() !== [...this.nodes].sort().join())
      return `members: ${members.map(({ name, role, started }) => `${name || '?'} ${role} ${started}`).join(', ')}`;
    if (this.#keysDiffer()) return keysDiffer;
    for (const node of this.nodes) {
      const admin = this.client(node);
      try {
        await this.settle(admin.put(`probe-${node}`, String(this.clock.nowMs)), 2 * adminMs);
        const alarms = await this.settle(admin.alarms(), 2 * adminMs);
        if (alarms.length > 0) return `alarm ${alarms[0]!.type}`;
      } catch (error) {
        return `no write through ${node}: ${(error as Error).message}`;
      } finally {
        admin.close();
      }
    }
    return undefined;
  }

  /** Compares the disks directly, whether or not an agent has detected the divergence. */
  #keysDiffer(): boolean {
    const stores = this.nodes.flatMap((node) => this.host(node).disk.member(dataDir)?.applied ?? []);
    const revision = Math.min(...stores.map((store) => store.revision));
    return new Set(stores.map(({ hashes }) => hashes[revision])).size > 1;
  }
}

/** Builds the specs that a coordinator would have sent to the nodes. */
function specsOf({
  chance,
  nodes,
  version,
  policy,
  maintenance,
  quotaBytes,
}: SimClusterOptions): Map<string, MemberSpec> {
  const names = Array.from({ length: nodes }, (_, index) => nodeName(index));
  const token = chance.hex(32);
  const incarnationId = chance.uuid();
  const members = names.map((name, index) => {
    const peerURLs = [`https://${nodeAddress(index)}:2380`];
    return { name, memberId: bootstrapMemberId(peerURLs, token), peerURLs };
  });
  const clusterId = clusterIdOf(members.map(({ memberId }) => memberId));
  const agents = names.map((name, index) => ({
    name,
    address: nodeAddress(index),
    port: 2400,
    clientURLs: [`https://${nodeAddress(index)}:2379`],
    certificateSha256: '0'.repeat(64),
  }));
  return new Map(
    members.map(({ name, memberId, peerURLs }, index) => {
      const clientURL = `https://${nodeAddress(index)}:2379`;
      const spec: MemberSpec = {
        generation: 1,
        node: name,
        cluster: { name: 'sim', bootstrapId: incarnationId, token, clusterId },
        memberId,
        etcd: {
          version,
          dataDir,
          listenPeerURLs: peerURLs,
          listenClientURLs: [clientURL],
          initialAdvertisePeerURLs: peerURLs,
          advertiseClientURLs: [clientURL],
          heartbeatInterval: 100,
          electionTimeout: 1_000,
          ...(quotaBytes === undefined ? {} : { quotaBackendBytes: quotaBytes }),
        },
        initialCluster: members,
        agents,
        healing: healingPolicySchema.parse(policy ?? {}),
        ...(maintenance === undefined ? {} : { maintenance }),
        unwanted: [],
      };
      return [name, spec];
    }),
  );
}
