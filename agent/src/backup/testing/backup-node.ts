/** A node whose data and snapshots are in a temporary directory. Its state, service, clock and binaries are fakes. */
import { randomUUID } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, realpathSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { clusterIdOf, type DatabaseVerdict, memberId, parseEtcdVersion } from '@etcd-agent/etcd';
import { type Files, linuxFiles } from '@etcd-agent/platform';
import type { MemberSpec, StoredSnapshot } from '@etcd-agent/protocol';
import { onTestFinished, vi } from 'vitest';
import type { AgentHost } from '../../host/agent-host.js';
import { type AgentConfig, agentPaths } from '../../host/config.js';
import * as restoreTool from '../../member/binary/restore-tool.js';
import { createFile, sha256Of, snapshotBytes } from './data-files.js';

export const ownIds = { clusterId: clusterIdOf([memberId('a1')]), memberId: memberId('a1') };
export const previousIds = { clusterId: 'b'.repeat(16), memberId: memberId('b1') };
export const foreignIds = { clusterId: 'f'.repeat(16), memberId: memberId('f1') };
export const testedContent = {
  revision: '1',
  keys: 1,
  hash: 1,
  compactRevision: '-1',
  dbSizeBytes: 1,
  tookMs: 1,
  etcdMinor: '3.5',
  etcdVersion: '3.5.30',
};

/** All spies are restored when the test finishes. */
export class BackupNode {
  readonly directory = mkdtempSync(join(realpathSync(tmpdir()), 'backup-'));
  readonly dataDir = join(this.directory, 'data');
  spec = specFor(this.dataDir);
  nowMs = Date.parse('2026-01-01');
  freeBytes = 1024 ** 4;
  isRunning = true;
  verdict: DatabaseVerdict = { kind: 'sound', warnings: [] };
  dataDirRecord: object | undefined;
  journal: object | undefined;
  healState: Record<string, unknown> = { history: [] };
  onStop = (): unknown => undefined;
  private snapshotCount = 0;

  /** Tests may replace its methods. Writes are not synced. */
  readonly files: Files = {
    ...linuxFiles,
    freeBytes: async () => this.freeBytes,
    writeAtomic: async (path, data, { mode }) => writeFileSync(path, data, { mode }),
    makeDirectory: async (path, { mode }) => ({ created: !!mkdirSync(path, { mode, recursive: true }) }),
  };

  private readonly config = {
    etcdUser: '',
    etcdBinary: join(this.directory, 'etcd'),
    stateDir: join(this.directory, 'state'),
    runDir: join(this.directory, 'run'),
    etcdConfigDir: join(this.directory, 'etc'),
  } as AgentConfig;

  readonly tool = {
    path: join(this.directory, 'etcdutl'),
    version: parseEtcdVersion('3.5.30')!,
    etcd: { path: this.config.etcdBinary, version: parseEtcdVersion('3.5.30')! },
  };

  readonly host = {
    config: this.config,
    paths: agentPaths(this.config),
    files: this.files,
    clock: { now: () => new Date(this.nowMs), monotonicMs: () => this.nowMs, sleep: async () => {} },
    chance: { uuid: randomUUID },
    log: { debug() {}, info() {}, warn() {}, error() {} },
    machine: { bootId: async () => 'boot', fileSystemOf: async () => ({ id: 'disk', mountPoint: '/' }) },
    database: { check: async () => this.verdict },
    installedEtcd: async () => this.tool.etcd.version.text,
    services: {
      kind: 'process',
      install: async () => {},
      enable: async () => {},
      observe: async () => ({ kind: this.isRunning ? 'active' : 'inactive' }),
      start: async () => {
        this.isRunning = true;
      },
      stop: async () => {
        await this.onStop();
        this.isRunning = false;
      },
    },
    store: {
      spec: async () => this.spec,
      trial: async () => undefined,
      dataDirRecord: async () => this.dataDirRecord,
      saveDataDirRecord: async (record: object) => {
        this.dataDirRecord = record;
      },
    },
    heal: {
      read: async () => this.healState,
      change: async (change: (state: object) => Record<string, unknown>) => {
        this.healState = change(this.healState);
      },
      journal: async () => this.journal,
      closeJournal: async () => {
        this.journal = undefined;
      },
    },
  } as unknown as AgentHost;

  constructor(specChanges: object = {}) {
    this.changeSpec(specChanges);
    vi.spyOn(restoreTool, 'findRestoreTool').mockResolvedValue(this.tool);
    onTestFinished(() => {
      vi.restoreAllMocks();
      rmSync(this.directory, { recursive: true });
    });
  }

  changeSpec(changes: object): void {
    this.spec = { ...this.spec, ...changes };
  }

  /** Makes etcd run under its own account. Returns its IDs, and the owners of the directories created afterward. */
  useEtcdAccount() {
    const owner = { uid: 1234, gid: 2345 };
    const owners = new Map<string, unknown>();
    const { makeDirectory } = this.files;
    Object.assign(this.config, { etcdUser: 'etcd' });
    Object.assign(this.host, { accounts: { lookupAccount: async () => ({ kind: 'found', ...owner }) } });
    this.files.makeDirectory = (path, options) => {
      owners.set(path, options.owner);
      return makeDirectory(path, options);
    };
    return { owner, owners };
  }

  /** Lists the files whose path within the node's directory matches. */
  listFiles(pattern = /./): string[] {
    return readdirSync(this.directory, { recursive: true, encoding: 'utf8' })
      .filter((name) => pattern.test(name) && statSync(join(this.directory, name)).isFile())
      .sort();
  }

  /** Stores a verified, scheduled snapshot that is newer than the previous one. */
  addSnapshot(changes: Partial<StoredSnapshot> = {}): StoredSnapshot {
    this.snapshotCount += 1;
    this.nowMs += 1_000;
    const bytes = snapshotBytes(this.snapshotCount);
    const at = new Date(this.nowMs).toISOString();
    const { etcdVersion: _, ...content } = testedContent;
    const snapshot: StoredSnapshot = {
      name: `prod-20250101T000000Z-rev${this.snapshotCount}.snapshot.db`,
      at,
      origin: 'scheduled',
      sha256: sha256Of(bytes),
      bytes: bytes.length,
      seal: 'right',
      verified: { at, content },
      ...changes,
    };
    const path = createFile(join(this.host.paths.snapshotsDir, snapshot.name), bytes);
    writeFileSync(path.replace(/db$/, 'json'), JSON.stringify(snapshot));
    return snapshot;
  }
}

function specFor(dataDir: string): MemberSpec {
  const peerURLs = ['https://etcd0.invalid:2380'];
  return {
    generation: 1,
    node: 'etcd0',
    memberId: ownIds.memberId,
    cluster: {
      name: 'prod',
      bootstrapId: randomUUID(),
      token: 'token',
      clusterId: ownIds.clusterId,
      previous: [{ clusterId: 'a'.repeat(16) }, previousIds],
    },
    etcd: {
      version: '3.5.30',
      dataDir,
      listenPeerURLs: ['https://192.0.2.1:2380'],
      listenClientURLs: ['https://192.0.2.1:2379'],
      initialAdvertisePeerURLs: peerURLs,
      advertiseClientURLs: ['https://etcd0.invalid:2379'],
    },
    initialCluster: [
      { name: 'etcd0', memberId: ownIds.memberId, peerURLs },
      { name: 'etcd1', memberId: memberId('a2'), peerURLs: ['https://etcd1.invalid:2380'] },
    ],
    agents: [{ name: 'etcd0' }, { name: 'etcd1' }],
    unwanted: [],
    healing: { quarantineMs: 3_600_000, quarantineBytesMax: 1024 ** 3 },
  } as unknown as MemberSpec;
}
