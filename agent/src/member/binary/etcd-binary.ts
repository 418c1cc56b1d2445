/**
 * Determines which etcd binary to run. A path set in agent.yaml takes precedence, followed by a binary uploaded by the
 * coordinator, and then the distribution's package.
 */
import { existsSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { architectureVariables, parseEtcdVersion } from '@etcd-agent/etcd';
import {
  describeProgramResult,
  minimalEnvironment,
  type ProgramResult,
  runVersionQuery,
  selinuxBinariesDirectory,
  sharedBinariesDirectory,
} from '@etcd-agent/platform';
import type { EtcdBinaryState } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { createLauncher, type LauncherHost } from '../../host/launcher.js';

/** Both Debian and Red Hat packages install etcd here. */
export const packagedEtcdPath = '/usr/bin/etcd';
/** Timeout for a version query, long enough for a slow disk with a cold page cache. */
const versionMsMax = 10_000;

/** The environment for running etcd without etcd.conf. */
export const etcdEnvironment = { ...minimalEnvironment, ...architectureVariables(process.arch) };

type Host = Pick<AgentHost, 'config' | 'paths'> & { readonly services: Pick<AgentHost['services'], 'kind'> };

/**
 * Returns the installation directory for etcd binaries uploaded by the coordinator. It contains one subdirectory per
 * version and a `current` symlink to the active version.
 */
export function etcdVersionsDirectory({ config, paths, services }: Host): string {
  // If etcd runs as the agent's user, use the state directory, since an unprivileged agent may be unable to write
  // anywhere else.
  if (services.kind === 'process' && config.etcdUser === '') return paths.privateEtcdDir;
  return existsSync(selinuxBinariesDirectory) ? selinuxBinariesDirectory : sharedBinariesDirectory;
}

/** Returns the path of the symlink to the active version. */
export function currentEtcdLink(host: Host): string {
  return join(etcdVersionsDirectory(host), 'current');
}

/**
 * Returns the path of the etcd binary to run. For a binary uploaded by the coordinator, the path goes through the
 * `current` symlink, so the systemd unit stays the same across upgrades.
 */
export async function etcdBinaryPath(host: Host & Pick<AgentHost, 'files'>): Promise<string> {
  const { etcdBinary } = host.config;
  if (etcdBinary !== 'auto') return etcdBinary;
  // Once an uploaded etcd binary has been activated, never fall back to the distribution's package, which may be older.
  const current = currentEtcdLink(host);
  return (await host.files.exists(current)) ? join(current, 'etcd') : packagedEtcdPath;
}

/** Inspects the binary that will be used the next time etcd starts. */
export async function inspectActiveBinary(
  host: LauncherHost & Pick<AgentHost, 'files'>,
): Promise<EtcdBinaryState> {
  return inspectEtcdBinary(host, await etcdBinaryPath(host));
}

/** Caches the version number of the most recently inspected etcd binary. */
let known: { readonly file: string; readonly version: string } | undefined;

/**
 * Returns the version of the binary at `path`, or undefined if it is missing or cannot run. Runs the binary only on a
 * cache miss.
 */
export async function binaryVersionAt(host: LauncherHost, path: string): Promise<string | undefined> {
  const file = await identityOf(path);
  if (file === undefined) return undefined;
  if (known?.file === file) return known.version;
  const facts = await inspectEtcdBinary(host, path);
  return facts.kind === 'found' ? facts.version : undefined;
}

/**
 * Returns a cache key that changes when the binary is replaced. The key uses ctime rather than mtime, because a rebuilt
 * or copied binary can have the same mtime.
 */
async function identityOf(path: string): Promise<string | undefined> {
  const found = await stat(path).catch(() => undefined);
  return found && [path, found.dev, found.ino, found.size, found.ctimeMs].join(' ');
}

/** Runs the binary at `path` to get its version. */
export async function inspectEtcdBinary(host: LauncherHost, path: string): Promise<EtcdBinaryState> {
  const file = await identityOf(path);
  const result = await queryVersion(host, path, '--version', etcdEnvironment);
  if (result.kind === 'notStarted' && result.code === 'ENOENT') return { kind: 'missing', path };
  if (result.kind !== 'exited' || result.code !== 0)
    return { kind: 'broken', path, why: describeProgramResult(path, result) };
  const version = parseEtcdVersion(result.stdout);
  if (version !== undefined && file !== undefined) known = { file, version: version.text };
  return version === undefined
    ? { kind: 'broken', path, why: `${path} --version did not print an etcd version` }
    : { kind: 'found', path, version: version.text };
}

/** The last successful version query of each binary. It is kept because a query may start a unit. */
const queries = new Map<string, { readonly file: string; readonly result: ProgramResult }>();

/** Runs etcd or one of its tools to print its version. */
export async function queryVersion(
  host: LauncherHost,
  binary: string,
  argument: string,
  environment: Readonly<Record<string, string>>,
): Promise<ProgramResult> {
  const file = await identityOf(binary);
  if (file === undefined)
    return { kind: 'notStarted', code: 'ENOENT', message: 'file not found', stdout: '', stderr: '' };
  const cached = queries.get(binary);
  if (cached?.file === file) return cached.result;
  const result = await runVersionQuery(await createLauncher(host), {
    binary,
    argument,
    environment,
    timeoutMs: versionMsMax,
  });
  if (result.kind === 'exited' && result.code === 0) queries.set(binary, { file, result });
  return result;
}

/**
 * Creates a function that returns the installed etcd version, or undefined if no working binary has been found. The
 * package manager can replace the binary at any time, so every call checks it, but `etcd --version` runs only if it has
 * changed. The function keeps returning the previous version while the binary is being replaced.
 */
export function installedVersionReader(
  host: Pick<AgentHost, 'config' | 'paths' | 'services' | 'accounts' | 'files'>,
): AgentHost['installedEtcd'] {
  let last: string | undefined;
  return async () => {
    last = (await binaryVersionAt(host, await etcdBinaryPath(host))) ?? last;
    return last;
  };
}
