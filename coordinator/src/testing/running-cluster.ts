/**
 * A cluster in memory, for testing commands that change members. It replaces the state directory, the connections to
 * agents and members, and the clock until the test finishes.
 */

import { type Alarm, EtcdError } from '@etcd-agent/etcd';
import { systemClock } from '@etcd-agent/platform';
import { onTestFinished, vi } from 'vitest';
import { silentContext } from '../base/context.js';
import * as connect from '../cluster/link/connect.js';
import * as nodeRecords from '../cluster/link/node-records.js';
import { etcdNetwork } from '../cluster/members/etcd-network.js';
import { readClusterRecord } from '../cluster/record/open-cluster.js';
import { specDigests } from '../cluster/specs/specs.js';
import type { Change, RunChangeOptions } from '../operations/runner/change.js';
import { runChange } from '../operations/runner/run-change.js';
import * as authority from '../store/ca/authority.js';
import { MemoryStateDir } from '../store/state/memory-state.js';
import type { ClusterRecord } from '../store/state/records.js';
import { StateDir, type StateLock } from '../store/state/state-dir.js';
import { type NodeAddress, nodeAddressesOf } from '../store/topology/node-addresses.js';
import type { ParsedTopology } from '../store/topology/read.js';
import * as topologies from '../store/topology/read.js';
import { clusterRecordOf } from './bootstrap-scenarios.js';
import { fakeConnections, fakeLink } from './fake-agents.js';
import { type AgentHandlers, brokenConnection, failedGuard, RunningNode } from './running-node.js';
import { threeNodeTopology } from './topologies.js';

const { parseTopology } = topologies;
const parsed = new Map<string, ParsedTopology>();
let initialFiles: Promise<Record<string, string>> | undefined;

/** Parses a topology. The result is cached, because commands reread the stored topology at every step. */
export function topologyOf(text: string): ParsedTopology {
  if (!parsed.has(text))
    parsed.set(
      text,
      parseTopology(text, 'cluster.yaml', () => ''),
    );
  return parsed.get(text)!;
}

/** Runs steps without an audit log. */
export const unaudited = { id: 'test', step: <T>(_name: string, act: () => Promise<T>) => act() };

/** Creates a healthy cluster with the nodes n0, n1 and n2. The leader is n0. */
export async function runningCluster(): Promise<RunningCluster> {
  initialFiles ??= createStateFiles();
  const state = new LockableState(await initialFiles);
  const cluster = new RunningCluster(state, (await readClusterRecord(state))!);
  const original = { network: { ...etcdNetwork }, clock: { ...systemClock } };
  onTestFinished(() => {
    vi.restoreAllMocks();
    Object.assign(etcdNetwork, original.network);
    Object.assign(systemClock, original.clock);
  });
  const connectMember = ({ endpoint }: { endpoint: string }) => cluster.memberClient(endpoint);
  for (const name of Object.keys(etcdNetwork)) Object.assign(etcdNetwork, { [name]: connectMember });
  etcdNetwork.readApplications = async () => ({
    isAuthEnabled: false,
    patroni: { clusters: [], problem: null },
  });
  etcdNetwork.acceptsConnections = async () => true;
  etcdNetwork.handshakeError = async () => undefined;
  etcdNetwork.getText = async (url) => `etcd_server_quota_backend_bytes ${cluster.memberAt(url).quotaBytes}`;
  systemClock.monotonicMs = () => cluster.nowMs;
  systemClock.sleep = async (ms, signal) => {
    // Only background tasks pass a signal, and they must not advance the time.
    signal?.throwIfAborted();
    if (signal !== undefined) return new Promise((_, reject) => signal.addEventListener('abort', reject));
    cluster.nowMs += Math.max(ms, 2_000);
    if (cluster.nowMs > 1_800_000) throw new Error('the command never finishes');
    cluster.afterSleep();
  };
  vi.spyOn(StateDir, 'open').mockResolvedValue(state);
  vi.spyOn(topologies, 'parseTopology').mockImplementation(topologyOf);
  vi.spyOn(authority, 'readAdminCredentials').mockResolvedValue({ ca: '', cert: '', key: '' });
  vi.spyOn(authority, 'readLinkCredentials').mockResolvedValue({ agentCa: '', certificate: '', key: '' });
  vi.spyOn(nodeRecords, 'enrolledNodes').mockImplementation(enrolledNodes);
  vi.spyOn(connect, 'connectToNodes').mockImplementation(async (addresses) => cluster.connect(addresses));
  return cluster;
}

export class RunningCluster {
  readonly nodes: readonly RunningNode[];
  readonly context = silentContext('/nonexistent');
  /** The changes to the members so far, such as `restart n1`. */
  readonly history: string[] = [];
  readonly keys = new Map<string, string>();
  /** The lease of every key. */
  lease = '1';
  leader = 'n0';
  alarms: Alarm[] = [];
  nowMs = 0;
  /** Overrides methods of every etcd client. */
  etcd: object = {};
  afterSleep: () => unknown = () => {};

  constructor(
    readonly state: StateDir,
    record: ClusterRecord,
  ) {
    this.nodes = nodeAddressesOf(topologyOf(threeNodeTopology).topology).map(
      (each) => new RunningNode(each, record),
    );
  }

  node(name: string): RunningNode {
    return this.nodes.find((each) => each.name === name)!;
  }

  setAll(change: Partial<RunningNode>): void {
    for (const node of this.nodes) node.set(change);
  }

  raise(type: string, node = 'n1'): void {
    this.alarms.push({ type, memberId: this.node(node).entry.id });
  }

  async record(): Promise<ClusterRecord> {
    return (await readClusterRecord(this.state))!;
  }

  async editRecord(change: Partial<ClusterRecord>): Promise<void> {
    await this.state.writeJson({ ...(await this.record()), ...change }, 'bootstrap.json');
  }

  run<O, P, R>(change: Change<O, P, R>, options: RunChangeOptions<O, P> = { yes: true }) {
    return runChange(this.context, change, options);
  }

  /** Runs a change that the operator confirms at the prompt, after `meanwhile` has happened. */
  runWithPrompt<O, P, R>(change: Change<O, P, R>, meanwhile: () => unknown) {
    const prompt = async () => {
      await meanwhile();
      return 'y';
    };
    return runChange({ ...this.context, terminal: { show() {}, prompt } }, change);
  }

  connect(
    addresses: readonly NodeAddress[] = this.nodes.map(({ address }) => address),
  ): connect.AgentConnections {
    const reachable = addresses.filter(({ name }) => this.node(name)?.isAgentUp);
    const links = reachable.map((address) => {
      const node = this.node(address.name);
      const defaults = { ...node.localHandlers(), ...this.guardedHandlers(node) };
      const get = (_: object, method: keyof AgentHandlers) =>
        node.isAgentUp ? (node.handlers[method] ?? defaults[method]) : brokenConnection;
      return fakeLink(address, new Proxy({}, { get }), node.generation);
    });
    return fakeConnections(
      links,
      addresses.filter((each) => !reachable.includes(each)),
    );
  }

  memberAt(url: string): RunningNode {
    const node = this.nodes.find(({ clientURL, isUp }) => isUp && url.startsWith(clientURL));
    if (node === undefined) throw new EtcdError('unreachable', url, 'connection refused');
    return node;
  }

  memberClient(endpoint: string): object {
    const serving = () => {
      const node = this.memberAt(endpoint);
      if (!this.hasQuorum()) throw new EtcdError('noLeader', endpoint, 'no leader');
      return node;
    };
    return {
      endpoint,
      close() {},
      preload() {},
      status: async () => this.statusOf(this.memberAt(endpoint)),
      linearizableRead: async () => serving() && { tookMs: 1 },
      memberList: async () => this.nodes.filter(({ isListed }) => isListed).map(({ entry }) => entry),
      hashKV: async () => ({ hash: serving().hash, revision: serving().revision, compactRevision: '1' }),
      isAuthEnabled: async () => false,
      alarms: async () => [...this.alarms],
      disarm: async (alarm: Alarm) => {
        this.alarms = this.alarms.filter((each) => each !== alarm);
      },
      put: async (key: string, value: string) => serving() && this.keys.set(key, value),
      get: async (key: string) => ({ kind: 'found', value: this.keys.get(key) }),
      read: async (key: Buffer) => {
        const value = serving() && this.keys.get(key.toString());
        return value === undefined ? undefined : { key, value: Buffer.from(value), lease: this.lease };
      },
      // Every key has a lease.
      listLeases: () => [{ id: this.lease, keys: [...this.keys.keys()].map((key) => Buffer.from(key)) }],
      delete: async (key: string) => this.keys.delete(key),
      compact: async (revision: string) => this.history.push(`compact ${revision}`),
      defragment: async () => this.history.push(`defragment ${serving().name}`),
      moveLeader: async (id: string) => {
        if (serving().name !== this.leader) throw new EtcdError('notReady', endpoint, 'not the leader');
        this.leader = this.withId(id).name;
        this.history.push(`elect ${this.leader}`);
      },
      memberUpdate: async (id: string, peerURLs: string[]) => {
        const node = this.withId(id);
        node.entry = { ...node.entry, peerURLs };
        this.history.push(`readdress ${node.name}`);
      },
      ...this.etcd,
    };
  }

  private guardedHandlers(node: RunningNode): AgentHandlers {
    return {
      'etcd.restart': ({ generation, stopsService, repair, host, program }) => {
        if (generation !== node.generation) return { restarted: false, guards: [failedGuard('generation')] };
        const verb = host ? 'reboot' : repair ? 'repair' : 'restart';
        this.history.push(
          [verb, node.name, program, stopsService && 'with downtime'].filter(Boolean).join(' '),
        );
        node.restart();
        return { restarted: true, guards: [] };
      },
      'member.remove': ({ memberId, dryRun }) => {
        if (!dryRun) {
          this.withId(memberId).set({ isListed: false, isUp: false });
          this.history.push(`remove ${this.withId(memberId).name}`);
        }
        return { removed: !dryRun, guards: [{ guard: 'quorum', ok: true, reason: '' }] };
      },
    };
  }

  private statusOf({ entry, version, revision, fileBytes }: RunningNode) {
    return {
      version,
      revision,
      memberId: entry.id,
      leader: this.hasQuorum() ? this.node(this.leader).entry.id : 'none',
      dbSizeBytes: fileBytes,
      raftAppliedIndex: '9',
      errors: this.alarms.map(({ type }) => type),
    };
  }

  private withId(id: string): RunningNode {
    return this.nodes.find(({ entry }) => entry.id === id)!;
  }

  private hasQuorum(): boolean {
    const voters = this.nodes.filter(({ isListed }) => isListed);
    return voters.filter(({ isUp }) => isUp).length * 2 > voters.length;
  }
}

class LockableState extends MemoryStateDir {
  private isLocked = false;

  constructor(files: Record<string, string>) {
    super('/nonexistent', files);
  }

  override async lock(): Promise<never> {
    if (this.isLocked) throw new Error('the state directory is locked');
    this.isLocked = true;
    const release = async () => {
      this.isLocked = false;
    };
    const lock: StateLock = { release, whilePrompting: (prompt) => prompt() };
    return lock as never;
  }
}

/** Avoids parsing the certificates each time the specs are published. */
async function enrolledNodes(state: StateDir, names: readonly string[]) {
  const files = await state.names('nodes');
  const identity = { certificateSha256: 'a'.repeat(64), publicKeySha256: 'a'.repeat(64) };
  return new Map(names.filter((name) => files.includes(`${name}.json`)).map((name) => [name, identity]));
}

async function createStateFiles(): Promise<Record<string, string>> {
  const files: Record<string, string> = { 'cluster.yaml': threeNodeTopology };
  const state = new LockableState(files);
  const { topology } = topologyOf(threeNodeTopology);
  const nodeAddresses = nodeAddressesOf(topology);
  const names = nodeAddresses.map(({ name }) => name);
  await authority.createAuthorities(state, topology.name, topology.pkiSettings, new Date());
  const certificate = (await state.text('link', 'coordinator.pem'))!;
  for (const name of names)
    await nodeRecords.saveNodeRecord(state, {
      name,
      certificate,
      certificateSha256: 'a'.repeat(64),
      enrolledAt: '2026-01-01T00:00:00.000Z',
    });
  for (const directory of ['ca', 'link', 'admin', 'nodes'])
    for (const name of await state.names(directory))
      files[`${directory}/${name}`] = (await state.text(directory, name))!;
  const record = { ...clusterRecordOf(nodeAddresses, true), etcdVersion: '3.5.30' };
  const digests = specDigests({
    topology,
    nodeAddresses,
    record,
    certificates: await enrolledNodes(state, names),
  });
  return { ...files, 'bootstrap.json': JSON.stringify({ ...record, ...digests }) };
}
