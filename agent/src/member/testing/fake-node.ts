/** The node etcd2 of observed-states.ts in a temporary directory, with a fake service manager and a virtual clock. */
import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createAuthority } from '@etcd-agent/pki';
import {
  type Clock,
  type EtcdUnit,
  FileError,
  type Files,
  linuxFiles,
  type ServiceState,
  silentLogger,
} from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import { onTestFinished } from 'vitest';
import { member, observed } from '../../heal/plan/testdata/observed-states.js';
import type { AgentHost } from '../../host/agent-host.js';
import { agentPaths, configSchema } from '../../host/config.js';
import { HealStore } from '../../host/state/heal-store.js';
import { AgentStore } from '../../host/state/store.js';
import { type WalContents, walSegment } from './wal-segment.js';

export const otherBootstrapId = '11111111-2222-4333-8444-555555555555';
export const restoreHold = { id: 'restore-1', command: 'restore' } as NonNullable<MemberSpec['hold']>;

const { localNode, policy, wallMs } = observed();
let sharedAuthority: ReturnType<typeof testAuthority> | undefined;

export function testAuthority(): ReturnType<typeof createAuthority> {
  return createAuthority({
    subject: { CN: 'test', names: [] },
    key: { algo: 'ecdsa', size: 256 },
    expiry: '24h',
    now: new Date(wallMs),
  });
}

/** Creates a file and its parent directories. */
export function writeFile(path: string, content: string | Uint8Array = '', mode = 0o644): void {
  fs.mkdirSync(dirname(path), { recursive: true });
  fs.writeFileSync(path, content, { mode });
}

export function readFile(path: string): string | undefined {
  return fs.existsSync(path) ? fs.readFileSync(path, 'utf8') : undefined;
}

export class FakeNode {
  readonly root = fs.mkdtempSync(join(fs.realpathSync(tmpdir()), 'fake-node-'));
  readonly dataDir = join(this.root, 'data');
  readonly walDisk = join(this.root, 'wal-disk');
  readonly database = join(this.dataDir, 'member/snap/db');
  readonly segment = join(this.dataDir, 'member/wal/0000000000000000-0000000000000000.wal');
  readonly spec = specFor(this.dataDir);
  readonly paths: AgentHost['paths'];
  readonly host: { -readonly [K in keyof AgentHost]: AgentHost[K] };
  /** File system IDs by mount point. */
  readonly mounts = new Map<string, string>();
  service: ServiceState['kind'] = 'active';
  /** Incremented by each start. */
  pid = 1;
  isEnabled = false;
  unit: EtcdUnit | undefined;
  nowMs = 0;
  /** If set, a sleep of this length or longer lasts until it is aborted. Other sleeps advance the clock at once. */
  blockingSleepMs = Number.POSITIVE_INFINITY;
  /** Runs before each change. The target is a path, `start` or `stop`. */
  beforeChange: (target: string) => unknown = () => {};

  constructor(serviceManager: 'process' | 'systemd' = 'process') {
    onTestFinished(() => fs.rmSync(this.root, { recursive: true, force: true }));
    const config = configSchema.parse({
      stateDir: this.root,
      runDir: this.root,
      etcdConfigDir: join(this.root, 'etc'),
      etcdUser: '',
    });
    const files = this.files();
    this.paths = agentPaths(config);
    this.host = {
      config,
      files,
      paths: this.paths,
      clock: this.clock(),
      services: { kind: serviceManager, ...this.services() },
      store: new AgentStore(files, this.paths),
      heal: new HealStore(files, this.paths),
      log: silentLogger,
      chance: { uuid: randomUUID, fraction: () => 0 },
      machine: {
        bootId: async () => '6c1c7a0e-0000-4000-8000-000000000000',
        addresses: () => ['10.0.0.2'],
        pressure: async () => ({ kind: 'unknown' }),
        cpuWaitMs: async () => 0,
        ownCpuWaitMs: () => 0,
        processActivity: async () => undefined,
        fileSystemOf: async (path: string) => {
          const [mountPoint, id] = [...this.mounts].find(([at]) => path.startsWith(at)) ?? ['/', 'root'];
          return { id, mountPoint };
        },
      },
      peers: { onDisconnect: () => () => {}, close() {} },
      database: { isStaged: async () => false },
      installedEtcd: async () => '3.5.30',
      readLatencyMetrics: async () => undefined,
    } as unknown as AgentHost;
  }

  /** Makes every change to the target fail with `injected failure`. */
  failOn(failing: string): void {
    this.beforeChange = (target) => {
      if (target === failing) throw new FileError('change', target, 'EIO', 'injected failure');
    };
  }

  /** Makes etcd appear stopped for the first 100 ms, as it does while its start job is queued. */
  queueStartJob(): void {
    const { observe } = this.host.services;
    this.host.services.observe = async () =>
      this.nowMs < 100 ? { kind: 'conditionFailed', why: '' } : observe();
  }

  /** Writes a WAL, and a database that contains `keys`. */
  writeData(wal: Partial<WalContents> = {}): void {
    writeFile(this.database, 'keys');
    writeFile(this.segment, walSegment({ ...localNode, ...wal }));
  }

  /** Configures `walDir` on a mounted disk. */
  useWalDisk(): void {
    this.spec.etcd.walDir = this.walDisk;
    this.mounts.set(this.walDisk, 'wal');
  }

  /** Stores one self-signed certificate as the agent's copy of every certificate. */
  async writeCertificates(): ReturnType<typeof testAuthority> {
    sharedAuthority ??= testAuthority();
    const authority = await sharedAuthority;
    for (const name of ['etcd-root-ca', 'etcd', 'peer-ca', 'peer'])
      writeFile(join(this.paths.certificatesDir, `${name}.pem`), authority.certificate);
    for (const name of ['etcd', 'peer'])
      writeFile(join(this.paths.keysDir, `${name}-key.pem`), authority.key);
    return authority;
  }

  /** Adds an inactive etcd installation whose binary contains its version, and returns its checksum. */
  writeBinary(version: string): string {
    const sha256 = version.replaceAll('.', '').padEnd(64, 'a');
    writeFile(join(this.paths.privateEtcdDir, version, 'etcd'), version);
    writeFile(join(this.paths.privateEtcdDir, version, 'source.json'), JSON.stringify({ version, sha256 }));
    return sha256;
  }

  get activeBinary(): string | undefined {
    return readFile(join(this.paths.privateEtcdDir, 'current/etcd'));
  }

  private async change<T>(target: string, act: () => T): Promise<T> {
    await nextTurn();
    await this.beforeChange(target);
    if (!fs.existsSync(this.root)) throw new Error(`${target} was changed after the test finished`);
    if (target.startsWith('/') && !target.startsWith(this.root))
      throw new Error(`${target} is outside the node`);
    return act();
  }

  private clock(): Clock {
    return {
      now: () => new Date(wallMs + this.nowMs),
      monotonicMs: () => this.nowMs,
      sleep: async (ms, signal) => {
        await nextTurn();
        if (ms >= this.blockingSleepMs && !signal?.aborted)
          await new Promise((resolve) => signal?.addEventListener('abort', resolve));
        signal?.throwIfAborted();
        this.nowMs += ms;
      },
    };
  }

  private services() {
    const lastExit = { kind: 'exited', code: 1 };
    const observe = async () => ({
      kind: this.service,
      result: 'success',
      why: '',
      lastExit,
      exitsInARow: 0,
      ...(this.service === 'active' && { pid: this.pid }),
    });
    const start = () =>
      this.change('start', () => {
        this.service = 'active';
        this.pid += 1;
      });
    return {
      observe,
      observeCached: observe,
      start,
      restart: start,
      stop: () =>
        this.change('stop', () => {
          this.service = 'inactive';
        }),
      install: async (unit: EtcdUnit) => {
        this.unit = unit;
        return { changed: true };
      },
      enable: async () => {
        this.isEnabled = true;
      },
      describe: () => ({}),
      logTail: async () => '',
      onChange: () => () => {},
      close: async () => {},
    };
  }

  /** Most changes are not synced, which keeps the tests fast. */
  private files(): Files {
    return {
      ...linuxFiles,
      freeBytes: async () => 1024 ** 4,
      writeAtomic: (path, data, { mode }) => this.change(path, () => writeFile(path, data, mode)),
      appendDurable: (path, line) => this.change(path, () => fs.appendFileSync(path, `${line}\n`)),
      makeDirectory: (path, { mode }) =>
        this.change(path, () => ({ created: fs.mkdirSync(path, { recursive: true, mode }) !== undefined })),
      remove: (path) =>
        this.change(path, () => {
          if (fs.lstatSync(path, { throwIfNoEntry: false })) fs.unlinkSync(path);
        }),
      removeTree: async (path) => await this.change(path, () => linuxFiles.removeTree(path)),
      removeIfEmpty: async (path) => await this.change(path, () => linuxFiles.removeIfEmpty(path)),
      setAccess: (path, { mode }) => this.change(path, () => fs.chmodSync(path, mode)),
      move: async (from, to) => await this.change(from, () => linuxFiles.move(from, to)),
    };
  }
}

function specFor(dataDir: string): MemberSpec {
  const { node, memberId, bootstrapId, clusterId } = localNode;
  const members = [0, 1, 2].map((number) => member(number));
  const { peerURLs, clientURLs } = member(2);
  return {
    generation: 1,
    node,
    memberId,
    cluster: { name: 'test', bootstrapId, token: 'test-01234567', clusterId },
    etcd: {
      version: '3.5.30',
      dataDir,
      heartbeatInterval: 100,
      electionTimeout: 1000,
      listenPeerURLs: [...peerURLs],
      initialAdvertisePeerURLs: [...peerURLs],
      listenClientURLs: [...clientURLs],
      advertiseClientURLs: [...clientURLs],
    },
    initialCluster: members.map((each) => ({
      name: each.name,
      memberId: each.id,
      peerURLs: [...each.peerURLs],
    })),
    agents: members.map((each, at) => ({
      name: each.name,
      address: `10.0.0.${at}`,
      port: 2400,
      certificateSha256: 'a'.repeat(64),
      clientURLs: [...each.clientURLs],
    })),
    healing: policy,
    unwanted: [],
  };
}
