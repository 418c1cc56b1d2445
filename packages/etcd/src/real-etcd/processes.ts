/** Test helper that locates real etcd binaries, starts them, and stops them by PID with a timeout. */
import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { fileURLToPath } from 'node:url';

/** Absolute paths to one version's etcd, etcdctl and, if the test setup built it, etcdutl. */
export interface EtcdBinary {
  readonly version: string;
  readonly etcd: string;
  readonly etcdctl: string;
  readonly etcdutl?: string;
}

const indexFile = fileURLToPath(new URL('../../../../.cache/etcd/index.json', import.meta.url));

/**
 * Filters `versions` (oldest first) to those that the test setup installed. Returns the list unfiltered if the setup
 * has not run. `npm run test:all` reports any missing versions at the end of the run.
 */
export function installedEtcdVersions(...versions: readonly string[]): readonly string[] {
  const listed = new Set(readIndex().map(({ version }) => version));
  return listed.size > 0 ? versions.filter((version) => listed.has(version)) : versions;
}

/** Selects every third installed version, at an offset that depends on the rotation of the test run. */
export function sampledEtcdVersions(...versions: readonly string[]): readonly string[] {
  const present = installedEtcdVersions(...versions);
  const stride = Math.min(3, present.length);
  const rotation = Number(process.env.ETCD_AGENT_TEST_ROTATION ?? 0);
  return present.filter((_, index) => index % stride === rotation % stride);
}

/** Finds the binaries of an etcd version. Throws if they are not installed, so that a test cannot pass without them. */
export function etcdBinary(version: string): EtcdBinary {
  const found = readIndex().find((each) => each.version === version);
  if (found === undefined) {
    throw new Error(`no etcd ${version} listed in ${indexFile}: run \`node scripts/setup.mjs --test\``);
  }
  return found;
}

function readIndex(): EtcdBinary[] {
  try {
    return JSON.parse(readFileSync(indexFile, 'utf8')) as EtcdBinary[];
  } catch {
    // Treat a missing index file as empty. `etcdBinary` then reports that the version is not installed.
    return [];
  }
}

/** A running etcd process. Its output accumulates in `log`. */
export class EtcdProcess {
  log = '';
  private readonly child: ChildProcess;
  private readonly exited: Promise<unknown>;

  /** Starts etcd with `env`, without inheriting any etcd variables. */
  constructor(binary: EtcdBinary, env: Readonly<Record<string, string>>, args: readonly string[] = []) {
    this.child = spawn(binary.etcd, args, {
      env: { PATH: '/usr/bin:/bin', ...env },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.exited = once(this.child, 'exit');
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream?.setEncoding('utf8').on('data', (text: string) => {
        this.log += text;
      });
    }
  }

  /** Resolves with the exit code when the process exits, or rejects after `timeoutMs`. */
  async exit(timeoutMs: number): Promise<number | null> {
    let timer: NodeJS.Timeout | undefined;
    const timeout = new Promise((resolve) => {
      timer = setTimeout(resolve, timeoutMs);
    });
    await Promise.race([this.exited, timeout]);
    clearTimeout(timer);
    if (!this.hasExited())
      throw new Error(`etcd with pid ${this.child.pid} has not exited within ${timeoutMs} ms`);
    return this.child.exitCode;
  }

  /** Kills the process and waits up to 30 s for it to exit. Its data is discarded, so no clean shutdown is needed. */
  async stop(): Promise<void> {
    if (this.hasExited()) return;
    this.child.kill('SIGKILL');
    await this.exit(30_000);
  }

  private hasExited(): boolean {
    return this.child.exitCode !== null || this.child.signalCode !== null;
  }
}

/** Number of ports per test worker. Each worker has its own range so that test files can run concurrently. */
const portsOfWorker = 2_500;
/** The job queue gives each concurrent job its own first port. */
const firstPort = Number(process.env.ETCD_AGENT_TEST_PORTS ?? 21_000);
const lowest = firstPort + portsOfWorker * ((Number(process.env.VITEST_POOL_ID ?? 1) - 1) % 4);

/** Finds currently free ports on 127.0.0.1, below the kernel's ephemeral range. */
export async function freePorts(count: number): Promise<number[]> {
  const ports = new Set<number>();
  for (let tries = 0; ports.size < count && tries < 500; tries++) {
    const port = lowest + Math.floor(Math.random() * portsOfWorker);
    if (!ports.has(port) && (await isFree(port))) ports.add(port);
  }
  if (ports.size < count) throw new Error(`fewer than ${count} free ports found`);
  return [...ports];
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}
