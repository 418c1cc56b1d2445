/**
 * Runs test restores and full restores against real etcd binaries. The restored data must match the source, and damaged
 * snapshots must be rejected.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  copyFileSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import {
  acceptsConnections,
  freeLoopbackPorts,
  linuxFiles,
  processesWithArgument,
  systemClock,
} from '@etcd-agent/platform';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { AgentHost } from '../../host/agent-host.js';
import { restoreSnapshot } from './restore-snapshot.js';
import { snapshotQuarantinedData } from './snapshot-quarantine.js';
import { SnapshotStore } from './snapshot-store.js';
import { removeTestRestores, testRestore } from './test-restore.js';

const binariesDir = resolve(import.meta.dirname, '../../../../.cache/etcd');

function hostWith(version: string, home: string): AgentHost {
  return {
    config: { etcdBinary: join(binariesDir, version, 'etcd'), etcdUser: '' },
    paths: { privateEtcdDir: join(home, 'etcds') },
    services: { kind: 'process' },
    files: linuxFiles,
    clock: systemClock,
    chance: { uuid: () => crypto.randomUUID() },
    log: { info() {}, warn() {}, error() {} },
  } as unknown as AgentHost;
}

/** Timeout for a started etcd to become healthy. On a busy machine, that can be long after it starts listening. */
const healthyMsMax = 60_000;

class Source {
  private child: ChildProcess | undefined;
  private endpoint = '';

  constructor(
    readonly version: string,
    readonly home: string,
  ) {}

  async start(dataDir = join(this.home, 'data')): Promise<void> {
    const [client, peer] = (await freeLoopbackPorts(2)) as [number, number];
    this.endpoint = `http://127.0.0.1:${client}`;
    const urls = [`--listen-client-urls=${this.endpoint}`, `--advertise-client-urls=${this.endpoint}`];
    const child = spawn(
      join(binariesDir, this.version, 'etcd'),
      [`--data-dir=${dataDir}`, `--listen-peer-urls=http://127.0.0.1:${peer}`, ...urls],
      { stdio: 'ignore' },
    );
    this.child = child;
    let last: unknown = new Error('etcd is not listening');
    for (const endMs = performance.now() + healthyMsMax; ; await systemClock.sleep(50)) {
      if (child.exitCode !== null || child.signalCode !== null)
        throw new Error(`etcd ${this.version} exited unexpectedly: ${child.exitCode ?? child.signalCode}`);
      if (await acceptsConnections('127.0.0.1', client, 500)) {
        try {
          this.ctl('endpoint', 'health');
          return;
        } catch (error) {
          last = error;
        }
      }
      if (performance.now() > endMs) throw last;
    }
  }

  async stop(): Promise<void> {
    const exited = once(this.child!, 'exit');
    this.child!.kill('SIGKILL');
    await exited;
  }

  ctl(...args: string[]): string {
    return execFileSync(join(binariesDir, this.version, 'etcdctl'), ['--endpoints', this.endpoint, ...args], {
      env: { ETCDCTL_API: '3' },
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'pipe'],
    });
  }

  /** Uses the JSON gateway, which accepts arbitrary bytes as base64. */
  async call(path: string, body: object): Promise<Record<string, unknown>> {
    const prefix = this.version < '3.4' ? 'v3beta' : 'v3';
    const reply = await fetch(`${this.endpoint}/${prefix}/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    });
    const read = (await reply.json()) as Record<string, unknown>;
    if (!reply.ok) throw new Error(`${path}: ${JSON.stringify(read)}`);
    return read;
  }

  /**
   * Returns all client-visible data at the current and an earlier revision, including each key's lease and each lease's
   * granted TTL.
   */
  async everything(earlier: number): Promise<object> {
    const all = { key: 'AA==', range_end: 'AA==' };
    const now = await this.call('kv/range', all);
    const before = await this.call('kv/range', { ...all, revision: earlier });
    const leases = this.ctl('lease', 'list').match(/^[0-9a-f]{8,}$/gm) ?? [];
    const leaseTtls = leases.map((id) =>
      this.ctl('lease', 'timetolive', id).replace(/remaining\(\d+s\)/, ''),
    );
    const { revision } = now.header as { revision: string };
    return { revision, now: now.kvs, before: before.kvs, leases: leaseTtls.sort() };
  }

  /** Returns the state as reported by the member. */
  state(): { revision: string; keys: number; hash: number } {
    const [{ HashKV }] = JSON.parse(this.ctl('endpoint', 'hashkv', '-w', 'json')) as [
      { HashKV: { header: { revision: number }; hash: number } },
    ];
    const keys = this.ctl('get', '', '--prefix', '--keys-only').split('\n').filter(Boolean).length;
    return { revision: String(HashKV.header.revision), keys, hash: HashKV.hash };
  }
}

/** Only the versions that the test setup was able to install. */
const versions = ['3.3.25', '3.4.23', '3.5.30', '3.6.18', '3.7.5'].filter((version) =>
  existsSync(join(binariesDir, version)),
);
const version = versions[Number(process.env.ETCD_AGENT_TEST_ROTATION ?? 0) % versions.length]!;

describe(`a snapshot of etcd ${version}`, () => {
  let home: string;
  let host: AgentHost;
  let source: Source;
  let file: string;
  let sourceState: ReturnType<Source['state']>;
  const runTestRestore = (path: string) =>
    ({ file: path, checksum: 'right', directory: join(home, '.etcd-agent-trial') }) as const;

  beforeAll(async () => {
    home = mkdtempSync(join(tmpdir(), 'snapshots-'));
    host = hostWith(version, home);
    source = new Source(version, home);
    await source.start();
    for (let each = 0; each < 12; each += 1) source.ctl('put', `/key/${each % 7}`, `value ${each}`);
    source.ctl('del', '/key/3');
    file = join(home, 'saved.db');
    source.ctl('snapshot', 'save', file);
    sourceState = source.state();
    await source.stop();
  });
  afterAll(() => rmSync(home, { recursive: true }));

  it("matches the source member's keys, revision and hash in a test restore", async () => {
    const content = await testRestore(host, runTestRestore(file));
    expect(content).toMatchObject({ ...sourceState, keys: 6, compactRevision: '-1' });
    expect(existsSync(join(home, '.etcd-agent-trial'))).toBe(false);
    expect(await processesWithArgument(`--data-dir=${join(home, '.etcd-agent-trial')}`)).toEqual([]);
  });

  if (version !== versions.at(-1)) {
    it('passes a test restore with the same keys on every newer minor version', async () => {
      for (const newer of versions.filter((each) => each > version))
        expect(await testRestore(hostWith(newer, home), runTestRestore(file)), newer).toMatchObject({
          revision: sourceState.revision,
          keys: 6,
        });
    });
  }

  it('passes a test restore if it was saved after a compaction to the latest revision', async () => {
    await source.start();
    const { revision } = source.state();
    source.ctl('compact', revision);
    const saved = join(home, 'compacted.db');
    source.ctl('snapshot', 'save', saved);
    const now = source.state();
    await source.stop();
    const content = await testRestore(host, runTestRestore(saved));
    expect(content).toMatchObject({ ...now, revision, keys: 6, compactRevision: revision });
  });

  it('created from quarantined data includes WAL entries that were not yet in the database', async () => {
    await source.start();
    for (let each = 0; each < 20; each += 1) await source.call('kv/put', { key: 'bmV3', value: 'bmV3' });
    const now = source.state();
    // Uses SIGKILL, so etcd cannot flush anything.
    await source.stop();
    const store = new SnapshotStore(linuxFiles, join(home, 'store'));
    const created = await snapshotQuarantinedData(host, store, join(home, 'data'));
    expect(created).toMatchObject({ seal: 'right', origin: 'received' });
    const content = await testRestore(host, runTestRestore(store.pathOf(created)));
    expect(content).toMatchObject({ revision: now.revision, keys: now.keys, hash: now.hash });
    await source.start();
    expect(source.state()).toEqual(now);
    await source.stop();
  });

  it('preserves the keys, values, revisions and leases of a random history in a full restore', async () => {
    await source.start();
    const bytes = fc
      .uint8Array({ minLength: 1, maxLength: 40 })
      .map((each) => Buffer.from(each).toString('base64'));
    const keys = await fc.sample(bytes, { numRuns: 12, seed: 7 });
    const change = fc.record({ key: fc.nat(11), value: bytes, deleted: fc.boolean(), lease: fc.nat(3) });
    for (const id of [1001, 1002, 1003]) await source.call('lease/grant', { ID: id, TTL: 5_000 + id });
    for (const { key, value, deleted, lease } of await fc.sample(change, { numRuns: 120, seed: 11 })) {
      if (deleted) await source.call('kv/deleterange', { key: keys[key] });
      else await source.call('kv/put', { key: keys[key], value, lease: lease === 0 ? 0 : 1000 + lease });
    }
    const compacted = 40;
    const earlier = 90;
    await source.call('kv/compaction', { revision: compacted, physical: true });
    const saved = join(home, 'random.db');
    source.ctl('snapshot', 'save', saved);
    const before = await source.everything(earlier);
    await source.stop();
    const dataDir = join(home, '.restore-again');
    const member = { name: 'default', peerURLs: ['http://localhost:2380'] };
    await restoreSnapshot(host, {
      ...member,
      file: saved,
      dataDir,
      initialCluster: [member],
      token: 'again',
      owner: undefined,
      checksum: 'right',
      bumpRevision: 0,
    });
    await source.start(dataDir);
    try {
      expect(await source.everything(earlier)).toEqual(before);
      await expect(source.everything(compacted - 1)).rejects.toThrow(/compacted/);
    } finally {
      await source.stop();
    }
  });

  it('is rejected without leftover files if it is corrupt or truncated', async () => {
    const bytes = readFileSync(file);
    const damaged = join(home, 'damaged.db');
    const store = new SnapshotStore(linuxFiles, home);
    for (const [what, wrong] of [
      ['a byte changed', Buffer.from(bytes.map((byte, at) => (at === 9_000 ? byte ^ 1 : byte)))],
      ['truncated', bytes.subarray(0, bytes.length - 512)],
      ['truncated within a block', bytes.subarray(0, bytes.length - 100)],
    ] as const) {
      writeFileSync(damaged, wrong);
      await expect(store.verify(damaged), what).rejects.toThrow(/damaged or truncated/);
      await expect(testRestore(host, runTestRestore(damaged)), what).rejects.toThrow(/cannot be restored/);
      expect(
        readdirSync(home).filter((name) => name.includes('trial')),
        what,
      ).toEqual([]);
    }
  });

  it('is restored atomically, never overwrites a directory, and needs 3.5 for a revision bump', async () => {
    const dataDir = join(home, '.restore-new');
    const order = {
      file,
      dataDir,
      name: 'etcd1',
      initialCluster: [
        { name: 'etcd0', peerURLs: ['https://10.0.0.1:2380'] },
        { name: 'etcd1', peerURLs: ['https://10.0.0.2:2380'] },
      ],
      token: 'another-token',
      peerURLs: ['https://10.0.0.2:2380'],
      owner: undefined,
      checksum: 'right',
      bumpRevision: 0,
    } as const;
    await restoreSnapshot(host, order);
    expect(readdirSync(join(dataDir, 'member')).sort()).toEqual(['snap', 'wal']);
    expect(existsSync(`${dataDir}.part`)).toBe(false);
    await expect(restoreSnapshot(host, order)).rejects.toThrow(/refusing to overwrite/);
    const raised = restoreSnapshot(host, { ...order, dataDir: `${dataDir}-2`, bumpRevision: 1_000 });
    if (version >= '3.5') await raised;
    else await expect(raised).rejects.toThrow(/cannot bump the revision/);
  });

  it('has its leftover directory and etcd process removed after an interrupted test restore', async () => {
    const directory = join(home, '.etcd-agent-trial');
    const dataDir = join(directory, 'data');
    copyFileSync(file, join(home, 'again.db'));
    const left = spawn(
      join(binariesDir, version, 'etcd'),
      [`--data-dir=${dataDir}`, ...listenFlags(await freeLoopbackPorts(2))],
      { stdio: 'ignore' },
    );
    const exited = once(left, 'exit');
    while (!existsSync(dataDir)) await systemClock.sleep(10);
    await removeTestRestores(host, directory);
    expect(await exited).toEqual([null, 'SIGKILL']);
    expect(existsSync(directory)).toBe(false);
  });
});

function listenFlags([client, peer]: number[]): string[] {
  const url = `http://127.0.0.1:${client}`;
  return [
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=http://127.0.0.1:${peer}`,
  ];
}
