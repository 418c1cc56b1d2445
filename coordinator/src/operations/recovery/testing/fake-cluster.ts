/** Three fake nodes and their state directory. The network and the clock are replaced until the test finishes. */
import { randomUUID } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { type Alarm, EtcdError } from '@etcd-agent/etcd';
import { DialError, systemClock } from '@etcd-agent/platform';
import { type CommandContext, silentContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { agentNetwork } from '../../../cluster/link/dial-node.js';
import { readNodeRecord } from '../../../cluster/link/node-records.js';
import { etcdNetwork } from '../../../cluster/members/etcd-network.js';
import { type Cluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { fakeConnections } from '../../../testing/fake-agents.js';
import type { AuditedSteps, Change } from '../../runner/change.js';
import { FakeNode } from './fake-node.js';
import { createTestState, replaceDuringTest, testTopology } from './test-state.js';

export const originalData = ['etcd0 data', 'etcd1 data', 'etcd2 data'];
export const interruption = new Failure({ exit: 'interrupted', what: 'interrupted' });
export const damagedDatabase = { defect: { kind: 'damaged', reason: 'a zeroed page' } };

export function onEveryNode<T>(value: T): T[] {
  return [value, value, value];
}

export function unauditedSteps(): AuditedSteps {
  return { id: randomUUID(), step: (_title, act) => act() };
}

export class FakeCluster {
  readonly context: CommandContext;
  /** The keys of the running cluster. All of them count as leased. */
  readonly keys = new Map<string, string>();
  /** The nodes whose etcd fails the TLS handshake. */
  readonly tlsFailures = new Set<FakeNode>();
  alarms: Alarm[] = [];
  isAuthEnabled = false;
  /** Gives a key a new revision at every read. */
  areKeysRenewed = false;
  private modRevision = 1;
  /** The number of requests that have waited in vain for a quorum. */
  timeouts = 0;

  private constructor(
    readonly cluster: Cluster,
    readonly nodes: readonly [FakeNode, FakeNode, FakeNode],
  ) {
    this.context = silentContext(cluster.state.path);
  }

  static async create(): Promise<FakeCluster> {
    const cluster = await createTestState();
    const nodes: FakeNode[] = [];
    for (const address of cluster.nodeAddresses)
      nodes.push(
        new FakeNode(address, (await readNodeRecord(cluster.state, address.name))!.certificate, nodes),
      );
    const fake = new FakeCluster(cluster, nodes as [FakeNode, FakeNode, FakeNode]);
    fake.replaceNetwork();
    replaceClock();
    return fake;
  }

  get connections(): AgentConnections {
    return fakeConnections(
      this.nodes.filter(({ isAgentUp }) => isAgentUp).map(({ link }) => link),
      this.nodes.filter(({ isAgentUp }) => !isAgentUp).map(({ nodeAddress }) => nodeAddress),
    );
  }

  /** The data that each node's etcd is running on. */
  get running(): (string | undefined)[] {
    return this.nodes.map(({ isRunning, data }) => (isRunning ? data?.content : 'stopped'));
  }

  get quarantined(): string[] {
    return this.nodes.flatMap(({ quarantines }) => [...quarantines.values()].map(({ content }) => content));
  }

  async record(): Promise<ClusterRecord> {
    return (await readClusterRecord(this.cluster.state))!;
  }

  async updateRecord(change: Partial<ClusterRecord>): Promise<void> {
    await this.cluster.state.writeJson({ ...(await this.record()), ...change }, 'bootstrap.json');
  }

  extendTopology(yaml: string): Promise<void> {
    return this.cluster.state.write(`${testTopology}${yaml}\n`, 'cluster.yaml');
  }

  /** Puts a Patroni cluster into every snapshot, which then needs an edit. */
  addPatroni(): void {
    this.keys.set('/db/members/a', '{"api_url":"","conn_url":""}').set('/db/config', '{"ttl":30}');
    for (const node of this.nodes)
      node.amend('snapshot.scan', { patroniPrefixes: ['/db/'], patroniValues: [['/db/leader', 'a']] });
  }

  async plan<O, P, R>(change: Change<O, P, R>): Promise<{ observed: O; plan: P; execute(): Promise<R> }> {
    const observed = await change.observe({ agents: async () => this.connections, defer() {} });
    const plan = change.plan(observed);
    return { observed, plan, execute: () => change.execute(plan, observed, unauditedSteps()) };
  }

  async run<O, P, R>(change: Change<O, P, R>): Promise<R> {
    return (await this.plan(change)).execute();
  }

  private nodeAt(address: string): FakeNode | undefined {
    return this.nodes.find(({ nodeAddress }) => address.includes(nodeAddress.address));
  }

  private replaceNetwork(): void {
    const connect = ({ endpoint }: { endpoint: string }) => this.etcdClient(endpoint) as never;
    replaceDuringTest(etcdNetwork, {
      connectReader: connect,
      connectEtcd: async (connection) => connect(connection),
      connectKeys: connect,
      connectAuthClient: connect,
      connectSnapshots: connect,
      acceptsConnections: async (address) => this.nodeAt(address)?.isRunning === true,
      handshakeError: async () => undefined,
      getText: () => Promise.reject(new Error('the fake members have no metrics')),
    });
    replaceDuringTest(agentNetwork, {
      dialLink: async ({ host, trust }) => {
        const node = this.nodeAt(host);
        if (node?.isAgentUp !== true) throw new DialError('connect', 'no response');
        const der = Buffer.from(node.certificate.replace(/-----[A-Z ]+-----/g, ''), 'base64');
        const rejection = trust.kind === 'ca' ? trust.accept(der) : 'no CA';
        if (rejection !== undefined) throw new DialError('identity', rejection);
        return { ...node.link, onClose() {}, pongs: () => 0 } as never;
      },
      rpcClient: (channel) => channel as never,
    });
  }

  private etcdClient(endpoint: string): object {
    const { keys, nodes } = this;
    const local = (): FakeNode => {
      const node = this.nodeAt(endpoint);
      if (node?.isRunning !== true) throw new EtcdError('unreachable', endpoint, 'connection refused');
      if (this.tlsFailures.has(node)) throw new EtcdError('tls', endpoint, 'bad certificate');
      return node;
    };
    const members = () => {
      const { initialCluster = [], hold } = local().spec ?? {};
      return initialCluster.filter(({ name }) => hold?.kind !== 'restore' || hold.nodes.includes(name));
    };
    const withQuorum = async <T>(act: () => T): Promise<T> => {
      const peers = nodes.filter(
        ({ isRunning, data }) => isRunning && data?.clusterId === local().data?.clusterId,
      );
      if (peers.length <= (members().length || nodes.length) / 2) {
        this.timeouts += 1;
        throw new EtcdError('deadline', endpoint, 'no quorum');
      }
      return act();
    };
    return {
      endpoint,
      close() {},
      status: async () => {
        const { data, revision, version } = local();
        return {
          clusterId: data?.clusterId,
          revision: String(revision),
          version,
          leader: 'none',
          dbSizeBytes: 1,
          errors: [],
        };
      },
      memberList: async () =>
        members().map((each) => ({
          ...each,
          id: each.memberId,
          started: true,
          role: 'voter',
          clientURLs: [],
        })),
      hashKV: async () => ({ hash: crc32(local().data?.content ?? ''), compactRevision: '-1' }),
      linearizableRead: () => withQuorum(() => ({ tookMs: 1 })),
      put: (key: string, value: string) => withQuorum(() => keys.set(key, value)),
      get: (key: string) => withQuorum(() => ({ kind: 'found', value: keys.get(key) })),
      delete: (key: string) => withQuorum(() => keys.delete(key)),
      read: (key: Buffer) =>
        withQuorum(() => {
          const value = keys.get(String(key));
          if (this.areKeysRenewed) this.modRevision += 1;
          return value && { key, value: Buffer.from(value), modRevision: String(this.modRevision) };
        }),
      listLeases: () => [{ keys: [...keys.keys()].map((key) => Buffer.from(key)) }],
      alarms: () => withQuorum(() => this.alarms),
      disarm: async (alarm: Alarm) => {
        this.alarms = this.alarms.filter((each) => each !== alarm);
      },
      snapshot() {
        throw new EtcdError('unreachable', endpoint, 'the fake members have no database');
      },
      isOn: async () => this.isAuthEnabled,
      users: async () => [],
      roles: async () => [],
      needsPasswords: () => false,
    };
  }
}

/** A polling interval passes at once. A background timer, which has a signal, never fires. */
function replaceClock(): void {
  let nowMs = 0;
  replaceDuringTest(systemClock, {
    monotonicMs: () => nowMs,
    async sleep(ms, signal) {
      signal?.throwIfAborted();
      if (signal !== undefined)
        await new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
      if (nowMs > 3_600_000) throw new Error('still waiting after an hour');
      nowMs += ms;
    },
  });
}
