/** A host whose agent keeps its member's data, quarantines and snapshots in memory. */
import { createHash } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import type { AgentMethods, DataDamage, MemberSpec, RpcParams, StoredSnapshot } from '@etcd-agent/protocol';
import { Fault } from '@etcd-agent/protocol';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import { fakeLink } from '../../../testing/fake-agents.js';
import { fixedTimestamp, reachableNode } from '../lost-quorum/testing/reports.js';
import { originalClusterId } from './test-state.js';

type Method = keyof AgentMethods;
/** A handler returns only the fields that the tested code reads. */
type Handlers = { [M in Method]?: (params: RpcParams<AgentMethods, M>) => unknown };

interface MemberData {
  readonly clusterId: string;
  /** Stands for the keys, and shows where they came from. */
  readonly content: string;
}

type FakeSnapshot = StoredSnapshot & { readonly content: string | Buffer };

export const snapshotContent = {
  revision: '50',
  keys: 5,
  hash: 1,
  compactRevision: '-1',
  dbSizeBytes: 1,
  etcdMinor: '3.5',
  tookMs: 1,
};

export class FakeNode {
  isAgentUp = true;
  isRunning = true;
  version = '3.5.16';
  program = 'package';
  freeBytes = 2 ** 40;
  revision = 90;
  log = { committed: 100, more: 0, term: 2 };
  damage: DataDamage = { kind: 'none' };
  /** Undefined while the node has its original spec. */
  spec: MemberSpec | undefined;
  data: MemberData | undefined;
  readonly quarantines = new Map<string, MemberData>();
  readonly snapshots = new Map<string, FakeSnapshot>();
  /** Each runs before the handler of its method, to change the cluster or to throw. */
  readonly before: Handlers = {};
  readonly handlers: Handlers = {
    ...this.reportHandlers(),
    ...this.snapshotHandlers(),
    ...this.operationHandlers(),
  };

  constructor(
    readonly nodeAddress: NodeAddress,
    public certificate: string,
    private readonly peers: readonly FakeNode[],
  ) {
    this.data = { clusterId: originalClusterId, content: `${nodeAddress.name} data` };
  }

  get link(): NodeLink {
    const call = async (method: Method, params: never) => {
      await setImmediate();
      await this.before[method]?.(params);
      const handler = this.handlers[method];
      if (handler === undefined) throw new Fault('unknownMethod', method);
      return handler(params);
    };
    return { ...fakeLink(this.nodeAddress, {}, this.spec?.generation), call: call as NodeLink['call'] };
  }

  /** Leaves only the working files readable. */
  loseBackupMount(): void {
    const unreadable = '/mnt is not mounted';
    this.fail('snapshot.list', new Fault('failed', unreadable));
    this.handlers['snapshot.available'] = () => ({
      freeBytes: this.freeBytes,
      unreadable,
      snapshots: [...this.snapshots.values()].filter(({ origin }) => origin === 'received'),
    });
  }

  get snapshotContents(): string[] {
    return [...this.snapshots.values()].map(({ content }) => String(content));
  }

  /** As on a real agent, storing the same bytes again returns the existing snapshot. */
  store(content: string | Buffer, more: Partial<StoredSnapshot> = {}): StoredSnapshot {
    const sha256 = createHash('sha256').update(content).digest('hex');
    const name = `${sha256.slice(0, 8)}.snapshot.db`;
    const fixed = { at: fixedTimestamp, origin: 'received', seal: 'right', verified: null } as const;
    if (!this.snapshots.has(sha256))
      this.snapshots.set(sha256, { ...fixed, name, sha256, bytes: content.length, content, ...more });
    const { content: _, ...stored } = this.snapshot(sha256);
    return stored;
  }

  /** The default error does not blame the data, unlike a refusal. */
  fail(method: Method, error: Error = new Fault('failed', `${method} failed`)): void {
    this.before[method] = () => Promise.reject(error);
  }

  /** Adds fields to every response of a method. */
  amend(method: Method, fields: object): void {
    const handler = this.handlers[method];
    this.handlers[method] = (params: unknown) => ({ ...(handler?.(params as never) as object), ...fields });
  }

  wipe(): void {
    this.data = undefined;
    this.isRunning = false;
  }

  powerOff(): void {
    this.isAgentUp = false;
    this.isRunning = false;
  }

  private get clusterId(): string {
    return this.spec?.cluster.clusterId ?? originalClusterId;
  }

  private get dataDir(): object {
    if (this.data === undefined) return { kind: 'empty' };
    const { clusterId } = this.data;
    if (clusterId !== this.clusterId) return { kind: 'foreign', clusterId, why: 'data of another cluster' };
    return { kind: 'ours', wal: { kind: 'present', clusterId } };
  }

  private reportHandlers(): Handlers {
    return {
      'agent.hello': () => this.link.hello,
      'spec.get': () => ({ spec: this.spec ?? null }),
      'login.get': () => ({ login: null }),
      'adopt.status': () => ({ stage: 'none' }),
      'pki.revocations': () => ({ lists: null }),
      'pki.peerError': () => ({ error: null }),
      'heal.status': () => ({ waiting: [] }),
      'heal.dispute': () => ({ clusterId: null }),
      'node.dependents': () => ({ units: [] }),
      'peer.archive': () => ({ archive: null }),
      'history.ranges': () => ({ ranges: [] }),
      'work.space': () => ({
        otherDiskBytes: 2 ** 40,
        memberCopyBytes: 0,
        databaseBytes: 0,
        evictableBytes: 0,
      }),
      'work.forecast': () => ({ remainingBytes: this.freeBytes, snapshotMissingBytes: 0, displaced: [] }),
      'work.keep': () => ({}),
      'rehearsal.checkHost': () => ({}),
      'work.begin': () => ({}),
      'work.end': () => ({}),
      'install.look': () => ({ etcd: { kind: 'found', version: this.version } }),
      'node.observe': () => ({
        conf: { kind: 'present', initialClusterState: 'existing' },
        service: { kind: 'active' },
        etcd: { kind: 'answering', version: this.version },
        dataDir: this.dataDir,
      }),
      'disk.damage': () => this.damage,
      'disk.report': () => {
        const disk = { ...this.log, etcd: this.isRunning ? 'runs' : 'stopped' } as const;
        const node = reachableNode(this.peers.indexOf(this), 3, this.data === undefined ? 'wiped' : disk);
        return node.kind === 'reported' && node.report;
      },
      'operation.look': ({ operation }) => {
        const data = this.quarantines.get(operation);
        const log = { term: String(this.log.term), index: String(this.log.committed) };
        const quarantine = data === undefined ? null : { clusterId: data.clusterId, log };
        return {
          dataDir: this.dataDir,
          quarantine,
          repairOf: null,
          fileSystem: 'same',
          freeBytes: this.freeBytes,
        };
      },
    };
  }

  private snapshotHandlers(): Handlers {
    const test = ({ sha256 }: { sha256: string }) => ({
      ...this.snapshot(sha256),
      verified: { content: snapshotContent },
    });
    const list = () => ({ snapshots: [...this.snapshots.values()], freeBytes: this.freeBytes });
    return {
      'snapshot.list': list,
      'snapshot.available': () => ({ ...list(), unreadable: null }),
      'snapshot.forget': ({ sha256 }) => this.snapshots.delete(sha256),
      'snapshot.ofDatabase': () => this.store(this.data?.content ?? refuse('no data')),
      'snapshot.ofWal': () => this.store(`${this.data?.content ?? refuse('no data')} and log`),
      'snapshot.ofOperation': ({ operation }) =>
        this.store(this.quarantines.get(operation)?.content ?? refuse('no quarantine')),
      'snapshot.defects': () => ({ defects: {} }),
      'snapshot.withoutMetadata': () => ({ names: [] }),
      'snapshot.zeroed': () => ({ unsettled: [] }),
      'snapshot.check': () => ({ defect: null }),
      'snapshot.describe': () => ({
        backend: { revision: '50', members: [], clusterVersion: '3.5.0' },
        auth: { enabled: false, users: [] },
      }),
      'snapshot.scan': () => ({
        digests: [],
        isComplete: true,
        patroniPrefixes: [],
        patroniValues: [],
        stolonKeys: [],
        isKubernetes: false,
      }),
      'snapshot.edit': ({ sha256 }) => this.store(`edited ${this.snapshot(sha256).content}`),
      'snapshot.test': test,
      'snapshot.verify': test,
      'snapshot.verifyWith': test,
      'snapshot.grant': () => ({}),
      'snapshot.pull': ({ sha256, from }) => {
        const source = this.peers.find(({ nodeAddress }) => nodeAddress.name === from.name);
        this.store(source?.snapshot(sha256).content ?? refuse('no such peer'));
        return { kind: 'stored' };
      },
      'snapshot.readBinary': ({ sha256 }) => {
        const { content, bytes } = this.snapshot(sha256);
        return { bytes, attachment: Buffer.from(content) };
      },
    };
  }

  private operationHandlers(): Handlers {
    const start = () => {
      if (this.data?.clusterId !== this.clusterId) throw new Fault('failed', 'no data to start on');
      this.isRunning = true;
    };
    return {
      'spec.apply': ({ spec }) => {
        this.spec = spec as MemberSpec;
      },
      'operation.stage': ({ operation }) => this.hold(operation),
      'operation.quarantine': ({ operation }) => this.moveAside(operation),
      'operation.useEtcd': ({ program }) => {
        if (this.isRunning) refuse('etcd is running');
        this.program = program;
      },
      'operation.place': ({ operation }) => {
        const hold = this.hold(operation);
        if (this.data?.clusterId === this.clusterId) return;
        if (hold.kind !== 'restore' || this.data !== undefined) refuse('cannot restore');
        this.data = {
          clusterId: this.clusterId,
          content: String(this.snapshot(hold.snapshot.sha256).content),
        };
        this.revision = Number(snapshotContent.revision) + hold.snapshot.bumpRevision;
      },
      'operation.putBack': ({ operation }) => {
        const hold = this.hold(operation);
        if (hold.kind !== 'undo') refuse('not an undo');
        this.moveAside(operation);
        this.data ??= this.quarantines.get(hold.of);
        this.quarantines.delete(hold.of);
      },
      'operation.start': start,
      'etcd.start': start,
    };
  }

  private moveAside(operation: string): void {
    this.hold(operation);
    if (this.data === undefined || this.data.clusterId === this.clusterId) return;
    this.quarantines.set(operation, this.data);
    this.wipe();
  }

  private hold(operation: string): NonNullable<MemberSpec['hold']> {
    return this.spec?.hold?.id === operation ? this.spec.hold : refuse('the agent is not paused');
  }

  private snapshot(sha256: string): FakeSnapshot {
    return this.snapshots.get(sha256) ?? refuse('no such snapshot');
  }
}

function refuse(why: string): never {
  throw new Fault('refused', why);
}
