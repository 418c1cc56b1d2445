/** A single etcd of any version from 3.2, used through its JSON gateway, which is independent of the code under test. */

import { type ChildProcess, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ReadAt } from '@etcd-agent/etcd';
import type { EtcdBinaries } from '../../support/etcd-binaries.js';
import { freePorts } from '../../support/ports.js';
import { sleep } from '../../support/wait.js';

export class GatewayEtcd {
  private child: ChildProcess | undefined;
  private prefix = 'v3';
  log = '';
  /** Further environment variables for the next start. */
  settings: Readonly<Record<string, string>> = {};

  private constructor(
    readonly dataDir: string,
    readonly clientURL: string,
    readonly peerURL: string,
  ) {}

  static async create(dataDir: string): Promise<GatewayEtcd> {
    const [client, peer] = await freePorts(2);
    return new GatewayEtcd(dataDir, `http://127.0.0.1:${client}`, `http://127.0.0.1:${peer}`);
  }

  get database(): string {
    return join(this.dataDir, 'member', 'snap', 'db');
  }

  private get isRunning(): boolean {
    return this.child?.exitCode === null && this.child.signalCode === null;
  }

  /** Returns false if etcd exits, or does not serve within `timeoutMs`. */
  async start(
    { etcd, version }: Pick<EtcdBinaries, 'etcd' | 'version'>,
    timeoutMs = 120_000,
  ): Promise<boolean> {
    this.prefix = version < '3.4' ? 'v3alpha' : 'v3';
    const env = {
      ETCD_DATA_DIR: this.dataDir,
      ETCD_LISTEN_CLIENT_URLS: this.clientURL,
      ETCD_ADVERTISE_CLIENT_URLS: this.clientURL,
      ETCD_LISTEN_PEER_URLS: this.peerURL,
      ETCD_HEARTBEAT_INTERVAL: '10',
      ETCD_ELECTION_TIMEOUT: '100',
      ETCD_QUOTA_BACKEND_BYTES: String(8 * 1024 ** 3),
      // As in an old cluster, a start replays only the end of the log.
      ETCD_SNAPSHOT_COUNT: '200',
      // A compaction then takes several transactions, as it does on a large database.
      [`ETCD_${version < '3.6' ? 'EXPERIMENTAL_' : ''}COMPACTION_BATCH_LIMIT`]: '100',
      ...this.settings,
    };
    this.log = '';
    this.child = spawn(etcd, [], { env, stdio: ['ignore', 'ignore', 'pipe'] });
    this.child.stderr!.on('data', (text) => {
      this.log += text;
    });
    for (
      const end = performance.now() + timeoutMs;
      this.isRunning && performance.now() < end;
      await sleep(30)
    )
      if ((await this.revision(2_000).catch(() => undefined)) !== undefined) return true;
    return false;
  }

  async kill(): Promise<void> {
    if (!this.isRunning) return;
    this.child!.kill('SIGKILL');
    await once(this.child!, 'exit');
  }

  async call(method: string, request: object, timeoutMs = 60_000): Promise<Record<string, unknown>> {
    const response = await fetch(`${this.clientURL}/${this.prefix}/${method}`, {
      method: 'POST',
      body: JSON.stringify(request),
      signal: AbortSignal.timeout(timeoutMs),
    });
    if (!response.ok) throw new Error(`${method}: ${await response.text()}`);
    return (await response.json()) as Record<string, unknown>;
  }

  async revision(timeoutMs?: number): Promise<number> {
    const { header } = await this.call('kv/range', { key: 'AA==' }, timeoutMs);
    return Number((header as { revision: string }).revision);
  }

  /** A hash of every key with its value and revisions. */
  async keysHash(): Promise<string> {
    const { kvs = [] } = await this.call('kv/range', { key: 'AA==', range_end: 'AA==' });
    return createHash('sha256').update(JSON.stringify(kvs)).digest('hex');
  }

  /** Returns the file as a crash at this moment would leave it. */
  async copyDatabase(): Promise<Buffer> {
    for (;;) {
      const bytes = readFileSync(this.database);
      await sleep(2);
      if (bytes.equals(readFileSync(this.database))) return bytes;
    }
  }
}

export function readerOf(bytes: Buffer): ReadAt {
  return async (offset, length) => bytes.subarray(offset, offset + length);
}
