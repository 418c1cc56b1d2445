/** An application that keeps its credentials and endpoints, writes continuously, and retries each write. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect } from 'vitest';
import { StreamClient } from '../../worlds/loopback/stream-client.js';
import { cleanEnvironment, pollUntil } from '../lab/commands.js';
import { checkoutDir, labNamespace, runDir } from '../lab/paths.js';
import { type EtcdClientConfig, etcdctl } from './layout.js';
import type { WriteReport } from './writer-main.js';

const program = join(checkoutDir, 'test/dist/hosts/layouts/writer-main.js');

export class WriterProcess {
  private readonly reports: WriteReport[] = [];
  private readonly child;

  /** The default prefix is one that Pigsty's application may write to. */
  constructor(
    private client: EtcdClientConfig,
    readonly prefix = '/pg/written/',
  ) {
    this.child = spawn('ip', ['netns', 'exec', labNamespace, process.execPath, program, prefix], {
      env: cleanEnvironment,
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    createInterface({ input: this.child.stdout }).on('line', (line) => this.reports.push(JSON.parse(line)));
    this.reconfigure(client);
  }

  reconfigure(client: EtcdClientConfig): void {
    this.client = client;
    this.child.stdin.write(`${JSON.stringify(client)}\n`);
  }

  get acknowledged(): string[] {
    return this.reports.filter(({ error }) => error === undefined).map(({ key }) => key);
  }

  /** Checks that no lease expires during `act` and that a watch misses no write, if the application uses a certificate alone. */
  async expectStreamsSurvive(act: () => Promise<unknown>): Promise<void> {
    const { endpoints, tls, login } = this.client;
    if (tls === undefined || login !== undefined) return void (await act());
    const pem = (path: string) => readFileSync(path, 'utf8');
    const credentials = { ca: pem(tls.cacert), cert: pem(tls.cert), key: pem(tls.key) };
    const launcher = ['ip', 'netns', 'exec', labNamespace];
    const streams = await StreamClient.startIn(
      runDir,
      this,
      { endpoints: () => endpoints, credentials },
      launcher,
    );
    expect((await streams.during(act)).problems).toEqual([]);
  }

  /** Checks that every endpoint accepts a new write and has all acknowledged ones, and that no write was abandoned. */
  async verify(): Promise<void> {
    const from = this.reports.length + 1;
    await pollUntil('a write through every endpoint', 120_000, async () => {
      const recent = this.reports.slice(from);
      const works = (url: string) => recent.some(({ endpoint, error }) => endpoint === url && !error);
      return this.client.endpoints.every(works)
        ? { value: true }
        : { notYet: JSON.stringify(recent.slice(-6)) };
    });
    expect(this.reports.filter(({ error, isFinal }) => isFinal && error !== undefined)).toEqual([]);
    const { acknowledged } = this;
    for (const endpoint of this.client.endpoints) {
      const stored = await pollUntil(`a read through ${endpoint}`, 60_000, async () => {
        const one = { ...this.client, endpoints: [endpoint] };
        const { code, stdout, stderr } = await etcdctl(one, 'get', '--prefix', '--keys-only', this.prefix);
        return code === 0 ? { value: new Set(stdout.split('\n')) } : { notYet: stderr };
      });
      const lost = acknowledged.filter((key) => !stored.has(key));
      expect(lost, `writes missing on ${endpoint}`).toEqual([]);
    }
  }

  async close(): Promise<void> {
    if (this.child.exitCode !== null || this.child.signalCode !== null) return;
    this.child.stdin.end();
    await once(this.child, 'close');
  }
}
