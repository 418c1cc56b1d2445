/** An etcd cluster that was built without this product, and the steps that every such fixture needs. */

import { copyFileSync, mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type EtcdVersion, etcdBinaries } from '../../support/etcd-binaries.js';
import { type CommandOutput, pollUntil, runCommand } from '../lab/commands.js';
import type { LabHost } from '../lab/host.js';
import type { Lab } from '../lab/lab.js';
import { labNamespace, runDir } from '../lab/paths.js';

/** Connection settings. Paths are on the test machine. */
export interface EtcdClientConfig {
  readonly endpoints: readonly string[];
  readonly tls?: { readonly cacert: string; readonly cert: string; readonly key: string };
  readonly login?: { readonly user: string; readonly password: string };
  /** Use the JSON gateway instead of gRPC. */
  readonly gateway?: boolean;
}

export interface UnmanagedCluster {
  readonly admin: EtcdClientConfig;
  readonly application: EtcdClientConfig;
  /** The data and WAL directories on each host. */
  readonly dataDirs: readonly string[];
}

/** Builds the cluster on booted hosts, and resolves when every member is healthy. */
export type ClusterLayout = (lab: Lab) => Promise<UnmanagedCluster>;

/** The directory on the test machine in which a layout creates its certificates. */
export const pkiDir = join(runDir, 'foreign-pki');

export const clientUrls = (lab: Lab, scheme = 'https') =>
  lab.hosts.map(({ address }) => `${scheme}://${address}:2379`);

export const initialCluster = (lab: Lab, nameOf: (host: LabHost) => string, scheme = 'https') =>
  lab.hosts.map((host) => `${nameOf(host)}=${scheme}://${host.address}:2380`).join(',');

/** Replaces Debian's package, which every host has, with etcd and its tools in `dir`. The etcd user remains. */
export async function replaceEtcd(host: LabHost, version: EtcdVersion, dir: string): Promise<void> {
  await host.must(
    'sh',
    '-ec',
    `dpkg --purge etcd-server; rm -rf /var/lib/etcd
    getent passwd etcd || useradd --system --user-group --home-dir /var/lib/etcd --shell /sbin/nologin etcd`,
  );
  const { etcd, etcdctl, etcdutl } = etcdBinaries(version);
  for (const [name, source] of Object.entries({ etcd, etcdctl, etcdutl }))
    if (source !== undefined) copyToHost(host, source, join(dir, name));
}

export function copyToHost(host: LabHost, source: string, path: string): void {
  mkdirSync(dirname(host.path(path)), { recursive: true });
  copyFileSync(source, host.path(path));
}

export async function startCluster(lab: Lab, unit: string, client: EtcdClientConfig): Promise<void> {
  const start = 'systemctl daemon-reload; systemctl enable "$0"; systemctl start --no-block "$0"';
  await lab.onAll((host) => host.must('sh', '-ec', start, unit));
  await endpointsHealthy(lab, client);
}

export async function endpointsHealthy(lab: Lab, client: EtcdClientConfig): Promise<void> {
  await pollUntil('every endpoint is healthy', 180_000, async () => {
    const { code, stderr } = await etcdctl(client, 'endpoint', 'health');
    if (code === 0) return { value: true };
    const logs = await lab.onAll((host) => host.must('journalctl', '-n', '5', '--no-pager'));
    return { notYet: [stderr, ...logs].join('\n') };
  });
}

/** The options that etcdctl and `coordinator adopt` have in common, without the login. */
export function connectionOptions({ endpoints, tls }: EtcdClientConfig): string[] {
  const files = Object.entries(tls ?? {}).map(([name, path]) => `--${name}=${path}`);
  return [`--endpoints=${endpoints.join(',')}`, ...files];
}

export function etcdctl(client: EtcdClientConfig, ...args: string[]): Promise<CommandOutput> {
  const { login } = client;
  return runCommand('ip', [
    ...['netns', 'exec', labNamespace, etcdBinaries('3.5.30').etcdctl],
    ...['--dial-timeout=10s', '--command-timeout=20s', ...connectionOptions(client)],
    ...(login === undefined ? [] : [`--user=${login.user}:${login.password}`]),
    ...args,
  ]);
}

export async function mustEtcdctl(client: EtcdClientConfig, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await etcdctl(client, ...args);
  if (code !== 0) throw new Error(`etcdctl ${args.join(' ')}: ${stderr}`);
  return stdout;
}
