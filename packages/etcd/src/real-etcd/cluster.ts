/** Test helper that runs real etcd members on 127.0.0.1 with our rendered etcd.conf and connects clients to them. */
import { join } from 'node:path';
import type { EtcdAdmin } from '../client/admin.js';
import { connectEtcd } from '../client/etcd3-admin.js';
import { renderEtcdConf } from '../config/conf-render.js';
import type { EtcdConfSettings } from '../config/conf-settings.js';
import { parseEnvFile } from '../config/env-file.js';
import { parseEtcdVersion } from '../versions/versions.js';
import type { TestCertificates } from './certificates.js';
import { EtcdProcess, etcdBinary, freePorts } from './processes.js';

export const startTimeoutMs = 40_000;
/** Deadline for etcd calls, long enough to outlast a leader election on a busy machine. */
export const callDeadlineMs = 4_000;

/** A member's settings, process and dedicated client. */
export class RealEtcdMember {
  private constructor(
    readonly settings: EtcdConfSettings,
    readonly admin: EtcdAdmin,
    private readonly version: string,
    public process: EtcdProcess,
  ) {}

  static async start(
    version: string,
    settings: EtcdConfSettings,
    certificates: TestCertificates,
  ): Promise<RealEtcdMember> {
    const endpoint = settings.advertiseClientURLs[0]!;
    const admin = await connectEtcd({ endpoint, ...certificates.client, deadlineMs: callDeadlineMs });
    const process = new EtcdProcess(etcdBinary(version), etcdEnvironmentOf(settings, version));
    return new RealEtcdMember(settings, admin, version, process);
  }

  /** Kills the process. The member can be restarted afterwards. */
  async kill(): Promise<void> {
    await this.process.stop();
  }

  restart(): void {
    this.process = new EtcdProcess(etcdBinary(this.version), etcdEnvironmentOf(this.settings, this.version));
  }

  /** Kills the process and closes the client. */
  async end(): Promise<void> {
    this.admin.close();
    await this.process.stop();
  }
}

/** Starts a new cluster of `count` members under `dir` and waits until each serves a linearizable read. */
export async function startCluster(
  version: string,
  count: number,
  dir: string,
  certificates: TestCertificates,
): Promise<RealEtcdMember[]> {
  const members: RealEtcdMember[] = [];
  for (const settings of newMembers(await freePorts(2 * count), dir, certificates)) {
    members.push(await RealEtcdMember.start(version, settings, certificates));
  }
  await Promise.all(members.map(({ admin }) => waitForHealthyMember(admin)));
  return members;
}

/** Builds the member settings for a new cluster. `ports` lists the peer ports, then the client ports. */
export function newMembers(
  ports: readonly number[],
  dir: string,
  { server }: TestCertificates,
): EtcdConfSettings[] {
  const count = Math.floor(ports.length / 2);
  const url = (port: number | undefined) => `https://127.0.0.1:${port}`;
  const initialCluster = ports
    .slice(0, count)
    .map((port, at) => ({ name: `etcd${at}`, peerURLs: [url(port)] }));
  return initialCluster.map(({ name, peerURLs }, at) => ({
    name,
    dataDir: join(dir, name),
    listenPeerURLs: peerURLs,
    listenClientURLs: [url(ports[count + at])],
    initialAdvertisePeerURLs: peerURLs,
    advertiseClientURLs: [url(ports[count + at])],
    initialCluster,
    initialClusterToken: clusterToken,
    initialClusterState: 'new',
    heartbeatInterval: 100,
    electionTimeout: 1_000,
    quotaBackendBytes: 64 * 1024 * 1024,
    snapshotCount: 10_000,
    maxRequestBytes: 1_048_576,
    autoCompactionMode: 'periodic',
    autoCompactionRetention: '1h',
    client: server,
    peer: server,
  }));
}

/** The cluster token for all test clusters. They can share it because each uses its own ports. */
export const clusterToken = 'real-etcd-test';

/** The environment that systemd would pass to etcd for the rendered etcd.conf. */
export function etcdEnvironmentOf(settings: EtcdConfSettings, version: string): Record<string, string> {
  const file = parseEnvFile(renderEtcdConf(settings, parseEtcdVersion(version)!));
  if (file.problems.length > 0) throw new Error(`the rendered etcd.conf: ${JSON.stringify(file.problems)}`);
  return Object.fromEntries(file.values);
}

/** Waits until a linearizable read succeeds, up to {@link startTimeoutMs}. */
export async function waitForHealthyMember(admin: EtcdAdmin): Promise<void> {
  for (const end = performance.now() + startTimeoutMs; ;) {
    try {
      await admin.linearizableRead();
      return;
    } catch (error) {
      if (performance.now() > end) throw error;
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }
}
