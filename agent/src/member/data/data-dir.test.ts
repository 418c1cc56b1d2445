import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  FileError,
  linuxAccounts,
  linuxFiles,
  type ServiceManager,
  silentLogger,
  systemClock,
} from '@etcd-agent/platform';
import { healingPolicySchema, type MemberSpec } from '@etcd-agent/protocol';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { AgentHost } from '../../host/agent-host.js';
import { agentPaths, configSchema } from '../../host/config.js';
import { HealStore } from '../../host/state/heal-store.js';
import { AgentStore } from '../../host/state/store.js';
import { linuxSystemPorts } from '../../linux-host.js';
import { quarantine, startEtcd } from '../service/start-etcd.js';
import { permitAnyStart } from '../testing/fake-gate.js';
import { writeFile } from '../testing/fake-node.js';
import { claimDataDir, classifyDataDir, readWal } from './data-dir.js';
import { quarantineDataDir } from './quarantine-data.js';

// These tests use the real file system. They do not involve etcd, so the service manager is a stub that counts calls.

const incarnationId = '5f0d8a52-9d0e-4c3f-8f3e-3a0f5e1c2b7a';
const otherIncarnationId = '0c3f9f5e-6a5b-4d0e-9b0a-1d2e3f4a5b6c';

let dir: string;
let host: AgentHost;
let started: number;

beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), 'data-dir-'));
  const config = configSchema.parse({
    stateDir: join(dir, 'agent'),
    runDir: join(dir, 'run'),
    etcdConfigDir: join(dir, 'etc'),
    etcdUser: '',
  });
  const paths = agentPaths(config);
  started = 0;
  const services = {
    kind: 'process',
    observe: async () =>
      started === 0 ? { kind: 'inactive', result: 'never started' } : { kind: 'active', pid: 1 },
    enable: async () => {},
    start: async () => {
      started += 1;
    },
    stop: async () => {},
  } as unknown as ServiceManager;
  const store = new AgentStore(linuxFiles, paths);
  host = {
    config,
    paths,
    clock: systemClock,
    files: linuxFiles,
    accounts: linuxAccounts,
    services,
    store,
    log: silentLogger,
    heal: new HealStore(linuxFiles, paths),
    installedEtcd: async () => undefined,
    ...linuxSystemPorts(),
  };
  await store.prepare();
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

describe('data directory classification', () => {
  it('distinguishes a missing directory, an empty one and an empty file system from foreign data', async () => {
    expect(await classify()).toEqual({ kind: 'missing' });
    mkdirSync(dataDir());
    expect(await classify()).toEqual({ kind: 'empty' });
    mkdirSync(join(dataDir(), 'lost+found'));
    expect(await classify()).toEqual({ kind: 'empty' });
    writeFileSync(join(dataDir(), 'precious'), '1');
    expect(await classify()).toMatchObject({ kind: 'foreign', why: expect.stringContaining('precious') });
  });

  it.each([
    ['member is a link to a disk that is not mounted', 'member', '/nowhere/member'],
    ['the WAL is a link to a disk that is not mounted', 'member/wal', '/nowhere/wal'],
    ['the WAL is a link to an empty mount point', 'member/wal', '../empty'],
  ])('reports unknown rather than empty if %s', async (_what, link, target) => {
    mkdirSync(join(dataDir(), link, '..'), { recursive: true });
    mkdirSync(join(dataDir(), '..', 'empty'));
    symlinkSync(target === '../empty' ? join(dataDir(), '..', 'empty') : target, join(dataDir(), link));
    expect(await classify()).toEqual({ kind: 'unknown', why: expect.stringContaining(link) });
  });

  it('fails with EACCES instead of reporting no WAL if the directory is inaccessible', async () => {
    mkdirSync(join(dataDir(), 'member'), { recursive: true });
    // Root bypasses permissions, so simulate the error that another user would get.
    const stat: typeof linuxFiles.stat = async (path) =>
      path.endsWith('/wal') ? { kind: 'denied', code: 'EACCES' } : linuxFiles.stat(path);
    await expect(readWal({ ...linuxFiles, stat }, join(dataDir(), 'member', 'wal'))).rejects.toMatchObject({
      name: 'FileError',
      code: 'EACCES',
    });
  });

  it("recognizes its directory under another device number, unless it contains another program's files", async () => {
    await claimDataDir(host, spec(), undefined);
    const record = (await host.store.dataDirRecord())!;
    await host.store.saveDataDirRecord({ ...record, dev: record.dev + 1 });
    mkdirSync(join(dataDir(), 'member'));
    expect(await classify()).toMatchObject({ kind: 'ours' });
    writeFileSync(join(dataDir(), 'precious'), '1');
    expect(await classify()).toMatchObject({ kind: 'foreign' });
  });

  it('does not count the snapshot directory as foreign', async () => {
    mkdirSync(join(dataDir(), 'backups/etcd'), { recursive: true });
    const kindWith = async (name: string) => {
      const location = { dataDir: dataDir(), snapshots: { dir: join(dataDir(), name) } };
      return (await classifyDataDir(linuxFiles, location, { record: undefined, spec: undefined })).kind;
    };
    expect(await Promise.all(['backups/etcd', '', 'backups2', '..'].map(kindWith))).toEqual([
      'empty',
      'empty',
      'foreign',
      'foreign',
    ]);
  });

  it('treats a regular file at the path as foreign', async () => {
    writeFileSync(dataDir(), '');
    expect(await classify()).toMatchObject({ kind: 'foreign' });
  });

  it('treats a directory that the agent has claimed for its member as its own, even without a WAL', async () => {
    await claimDataDir(host, spec(), undefined);
    mkdirSync(join(dataDir(), 'member', 'snap'), { recursive: true });
    expect(await classify()).toMatchObject({
      kind: 'ours',
      bootstrapId: incarnationId,
      wal: { kind: 'none' },
    });
  });

  it('treats a directory as foreign if it has replaced the one that the agent claimed at that path', async () => {
    await claimDataDir(host, spec(), undefined);
    // Rename instead of deleting, so that the new directory cannot reuse the inode.
    renameSync(dataDir(), join(dir, 'held'));
    mkdirSync(dataDir());
    writeFileSync(join(dataDir(), 'precious'), '1');
    expect(await classify()).toMatchObject({ kind: 'foreign' });
  });

  it('treats an unreadable WAL as foreign if the agent never claimed the directory', async () => {
    const wal = join(dataDir(), 'member', 'wal');
    mkdirSync(wal, { recursive: true });
    writeFileSync(join(wal, '0000000000000000-0000000000000000.wal'), 'not a WAL');
    expect(await classify()).toMatchObject({ kind: 'foreign' });
  });
});

describe("claiming a data directory for the agent's member", () => {
  it('sets mode 0700 and is idempotent', async () => {
    mkdirSync(dataDir(), 0o755);
    await claimDataDir(host, spec(), undefined);
    await claimDataDir(host, spec(), undefined);
    expect(await host.store.dataDirRecord()).toMatchObject({
      path: dataDir(),
      bootstrapId: incarnationId,
      stage: 'claimed',
    });
    expect(await linuxFiles.stat(dataDir())).toMatchObject({ mode: 0o700 });
  });

  it('rejects a non-empty directory and leaves it untouched', async () => {
    mkdirSync(dataDir());
    writeFileSync(join(dataDir(), 'precious'), 'kept');
    await expect(claimDataDir(host, spec(), undefined)).rejects.toMatchObject({
      kind: 'refused',
      message: expect.stringContaining('precious'),
    });
    expect(readFileSync(join(dataDir(), 'precious'), 'utf8')).toBe('kept');
    expect(await host.store.dataDirRecord()).toBeUndefined();
  });
});

describe('starting etcd', () => {
  it('is refused if the data directory has lost its WAL', async () => {
    await host.store.saveSpec(spec());
    await claimDataDir(host, spec(), undefined);
    const record = (await host.store.dataDirRecord())!;
    await host.store.saveDataDirRecord({ ...record, stage: 'begun' });
    const awaitsRepair = { kind: 'refused', hint: expect.stringContaining('coordinator explain') };
    await expect(startEtcd(host, incarnationId, permitAnyStart)).rejects.toMatchObject(awaitsRepair);
    rmSync(dataDir(), { recursive: true });
    await expect(startEtcd(host, incarnationId, permitAnyStart)).rejects.toMatchObject(awaitsRepair);
    expect(started).toBe(0);
    expect(await linuxFiles.exists(host.paths.firstStartPermit)).toBe(false);
  });

  it('is refused if the request is for a different cluster bootstrap than the node is configured for', async () => {
    await host.store.saveSpec(spec());
    await expect(startEtcd(host, otherIncarnationId, permitAnyStart)).rejects.toMatchObject({
      kind: 'refused',
      message: expect.stringContaining(otherIncarnationId),
      hint: expect.stringContaining('coordinator bootstrap'),
    });
    expect(started).toBe(0);
  });

  it('on an empty data directory writes the file that permits this member ID to start without data', async () => {
    await host.store.saveSpec(spec());
    await startEtcd(host, incarnationId, permitAnyStart);
    expect(started).toBe(1);
    expect(readFileSync(host.paths.firstStartPermit, 'utf8')).toBe(`${spec().memberId}\n`);
    expect(readFileSync(host.paths.etcdConf, 'utf8')).toContain('ETCD_INITIAL_CLUSTER_STATE="new"');
    // Without this record, data deleted before the first healing round would look like an unmounted volume and require
    // an operator.
    const { id } = await host.machine.fileSystemOf(dataDir());
    expect((await host.heal.read()).fileSystem).toEqual({ dataDir: dataDir(), id });
  });
});

describe('quarantining a data directory', () => {
  it('moves the data to a sibling and deletes nothing', async () => {
    await host.store.saveSpec(spec());
    await claimDataDir(host, spec(), undefined);
    writeFile(join(dataDir(), 'member/snap/db'), 'kept');
    const { movedTo } = await quarantine(host, incarnationId);
    expect(readFileSync(join(movedTo!, 'member/snap/db'), 'utf8')).toBe('kept');
    expect(readdirSync(dataDir())).toEqual([]);
  });

  it('leaves other files in place, and they do not keep the next member out', async () => {
    await host.store.saveSpec(spec());
    await claimDataDir(host, spec(), undefined);
    for (const name of ['member/snap/db', 'backup/mine.db']) writeFile(join(dataDir(), name), 'kept');
    const { movedTo } = await quarantine(host, incarnationId);
    expect(readdirSync(movedTo!)).toEqual(['member']);
    expect(readFileSync(join(dataDir(), 'backup/mine.db'), 'utf8')).toBe('kept');
    await host.store.forgetMember();
    expect(await classify()).toEqual({ kind: 'empty' });
    mkdirSync(join(dataDir(), 'member'));
    expect(await classify()).toMatchObject({ kind: 'foreign' });
  });

  it.each([
    ['EXDEV', 1],
    ['EIO', 0],
  ])('after %s at the sibling, has %i quarantines inside the directory', async (code, count) => {
    writeFile(join(dataDir(), 'member/snap/db'), 'kept');
    const move: typeof linuxFiles.move = (from, to) =>
      to.startsWith(`${dataDir()}/`)
        ? linuxFiles.move(from, to)
        : Promise.reject(new FileError('move', from, code, code));
    const announced: string[] = [];
    const result = await quarantineDataDir(
      { ...host, files: { ...linuxFiles, move } },
      dataDir(),
      incarnationId,
      async (to) => {
        announced.push(to);
      },
    ).catch(() => undefined);
    expect(readdirSync(dataDir()).filter((name) => name.startsWith('.quarantine-'))).toHaveLength(count);
    expect(result).toBe(announced[1]);
  });

  it('is refused for data from another cluster bootstrap and for data that the agent never claimed', async () => {
    await host.store.saveSpec(spec());
    await claimDataDir(host, spec(), undefined);
    writeFile(join(dataDir(), 'member/snap/db'), 'kept');
    await expect(quarantine(host, otherIncarnationId)).rejects.toMatchObject({
      kind: 'refused',
      message: expect.stringContaining(otherIncarnationId),
    });
    rmSync(host.paths.dataDirRecord);
    // Simulate a restarted agent with an empty cache.
    host = { ...host, store: new AgentStore(linuxFiles, host.paths) };
    await expect(quarantine(host, incarnationId)).rejects.toMatchObject({
      kind: 'refused',
      message: expect.stringContaining(incarnationId),
    });
    expect(readFileSync(join(dataDir(), 'member/snap/db'), 'utf8')).toBe('kept');
  });

  it('prevents etcd from starting empty until the bootstrap is reset, even if the data was already gone', async () => {
    await host.store.saveSpec(spec());
    await claimDataDir(host, spec(), undefined);
    writeFile(join(dataDir(), 'member/snap/db'), 'kept');
    await quarantine(host, incarnationId);
    const awaitsReset = { kind: 'refused', hint: expect.stringContaining('coordinator bootstrap --reset') };
    await expect(startEtcd(host, incarnationId, permitAnyStart)).rejects.toMatchObject(awaitsReset);
    await quarantine(host, incarnationId);
    await expect(startEtcd(host, incarnationId, permitAnyStart)).rejects.toMatchObject(awaitsReset);
    expect(started).toBe(0);
  });

  it('resumes after a power failure', async () => {
    await host.store.saveSpec(spec());
    await claimDataDir(host, spec(), undefined);
    writeFile(join(dataDir(), 'member/snap/db'), 'kept');
    const record = (await host.store.dataDirRecord())!;
    await host.store.saveDataDirRecord({ ...record, stage: 'retired' });
    expect(await classify()).toMatchObject({ kind: 'ours', bootstrapId: incarnationId });
    const { movedTo } = await quarantine(host, incarnationId);
    expect(readFileSync(join(movedTo!, 'member/snap/db'), 'utf8')).toBe('kept');
  });

  it('does nothing if the directory does not exist', async () => {
    expect(await quarantineDataDir(host, dataDir(), incarnationId)).toBeNull();
  });
});

function dataDir(): string {
  return join(dir, 'data');
}

async function classify() {
  const [record, known] = await Promise.all([host.store.dataDirRecord(), host.store.spec()]);
  return classifyDataDir(linuxFiles, { dataDir: dataDir() }, { record, spec: known });
}

function spec(): MemberSpec {
  const peerURLs = ['https://127.0.0.1:2380'];
  return {
    generation: 1,
    node: 'etcd0',
    cluster: {
      name: 'c',
      bootstrapId: incarnationId,
      token: 'c-0123456789abcdef',
      clusterId: '0123456789abcdef',
    },
    memberId: 'fedcba9876543210',
    etcd: {
      version: '3.5.16',
      dataDir: dataDir(),
      listenPeerURLs: peerURLs,
      listenClientURLs: ['https://127.0.0.1:2379'],
      initialAdvertisePeerURLs: peerURLs,
      advertiseClientURLs: ['https://127.0.0.1:2379'],
      heartbeatInterval: 100,
      electionTimeout: 1000,
    },
    initialCluster: [{ name: 'etcd0', memberId: 'fedcba9876543210', peerURLs }],
    healing: healingPolicySchema.parse({}),
    unwanted: [],
    agents: [
      {
        name: 'etcd0',
        address: '127.0.0.1',
        port: 2400,
        certificateSha256: 'a'.repeat(64),
        clientURLs: ['https://127.0.0.1:2379'],
      },
    ],
  };
}
