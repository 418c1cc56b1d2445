/** Manages a throwaway etcd instance, which is used to test a change before it is applied to the real member. */
import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import {
  type EtcdVersion,
  exitMessage,
  parseEnvFile,
  renderArchitectureConf,
  usableCipherSuites,
} from '@etcd-agent/etcd';
import {
  freeLoopbackPorts,
  removeRuntimeUnit,
  startTemporaryEtcdProcess,
  startTemporaryEtcdUnit,
  type TemporaryEtcdProcess,
  type TemporaryEtcdUnit,
} from '@etcd-agent/platform';
import type { RehearsalResult, RehearsedSettings } from '@etcd-agent/protocol';
import { formatBytes } from '@etcd-agent/protocol';
import { createCredentials, type TemporaryCredentials } from '../../backup/snapshots/temporary-etcd.js';
import { type AgentHost, etcdAccount } from '../../host/agent-host.js';
import { etcdFilePermissions } from '../../member/config/etcd-access.js';
import { rehearsalConf } from './plan/rehearsal-settings.js';

const prefix = 'etcd-rehearsal-';
const logBytesMax = 256 * 1024;
/**
 * Free disk space needed to run a throwaway etcd instance. This covers two preallocated 64 MB WAL segments, plus
 * headroom in case the real member shares the disk.
 */
const freeBytesMin = 256 * 1024 ** 2;

/** With Go's default, a throwaway etcd spends a quarter of its CPU time on garbage collection while it starts. */
const goRuntimeConf = 'GOGC="400"\n';

/** Maximum number of start attempts. Retries are needed because another program can take a port before etcd binds it. */
const startsMax = 3;

interface Candidate {
  readonly binary: string;
  readonly version: EtcdVersion;
  readonly settings: RehearsedSettings;
  /** Additional CA certificates that etcd should trust. The temporary CA generated for the test is always trusted. */
  readonly trusted?: string;
}

export interface RehearsalEtcd extends Omit<TemporaryEtcdProcess, 'stop'> {
  readonly clientPort: number;
  readonly credentials: TemporaryCredentials;
  /** Returns the exit reason from etcd's log. */
  exitMessage(): Promise<string | undefined>;
  log(): Promise<string>;
}

/**
 * Starts a throwaway etcd instance and runs `check` against it. Returns the problem that `check` found, if any. Throws
 * EtcdConfError if the settings are invalid.
 */
export async function checkWithRehearsalEtcd(
  host: AgentHost,
  candidate: Candidate,
  check: (etcd: RehearsalEtcd) => Promise<string | undefined>,
): Promise<string | undefined> {
  for (let starts = 1; ; starts++) {
    const problem = await withRehearsalEtcd(host, candidate, check);
    if (starts === startsMax || !problem?.includes('address already in use')) return problem;
  }
}

/** The rehearsals that are running or waiting for disk space. */
const rehearsals = new Set<Promise<RehearsalResult>>();

/**
 * Runs a rehearsal, or skips it if the disk is too full. Rehearsals run concurrently only if there is space for all of
 * them, so that the files of one never cause another to be skipped.
 */
export function rehearseIfSpaceAllows(
  host: ScratchHost,
  rehearse: () => Promise<RehearsalResult>,
): Promise<RehearsalResult> {
  const scratch = scratchDirectory(host);
  const earlier = [...rehearsals];
  const hasSpaceFor = async (count: number) => (await host.files.freeBytes(scratch)) >= count * freeBytesMin;
  const run = async (): Promise<RehearsalResult> => {
    if (earlier.length > 0 && !(await hasSpaceFor(earlier.length + 1))) await Promise.allSettled(earlier);
    if (await hasSpaceFor(1)) return rehearse();
    return {
      kind: 'skipped',
      why: `${scratch} has less than ${formatBytes(freeBytesMin)} of free disk space`,
    };
  };
  const result = run().finally(() => rehearsals.delete(result));
  rehearsals.add(result);
  return result;
}

interface ScratchHost {
  readonly files: Pick<AgentHost['files'], 'freeBytes'>;
  readonly services: Pick<AgentHost['services'], 'kind'>;
  readonly paths: Pick<AgentHost['paths'], 'runDir'>;
}

/**
 * Returns the directory in which the temporary etcd stores its data. Under systemd, this is the unit's private /var/tmp
 * rather than /run, which is a small tmpfs.
 */
function scratchDirectory({ services, paths }: ScratchHost): string {
  return services.kind === 'systemd' ? '/var/tmp' : paths.runDir;
}

/**
 * Launches a throwaway etcd, calls `use`, and then cleans up. etcd may not be ready yet when `use` is called. Throws
 * EtcdConfError for invalid settings.
 */
async function withRehearsalEtcd<T>(
  host: AgentHost,
  { binary, version, settings, trusted }: Candidate,
  use: (etcd: RehearsalEtcd) => Promise<T>,
): Promise<T> {
  const { files } = host;
  const name = `${prefix}${host.chance.uuid().slice(0, 8)}`;
  const directory = join(host.paths.runDir, name);
  const dataDir = join(scratchDirectory(host), name, 'data');
  const file = (base: string) => join(directory, base);
  const tls = { certFile: file('cert.pem'), keyFile: file('key.pem'), trustedCaFile: file('ca.pem') };
  const [clientPort, peerPort] = (await freeLoopbackPorts(2)) as [number, number];
  const conf =
    rehearsalConf(settings, { name, dataDir, clientPort, peerPort, client: tls, peer: tls }, version) +
    renderArchitectureConf(process.arch, version) +
    goRuntimeConf;
  const environment = Object.fromEntries(parseEnvFile(conf).values);
  const unit = {
    name,
    binary,
    directory,
    environment,
    environmentFile: file('etcd.conf'),
    logFile: file('etcd.log'),
  };
  const access = await etcdFilePermissions(host);
  let log: FileHandle | undefined;
  let etcd: TemporaryEtcdProcess | undefined;
  try {
    await files.makeDirectory(directory, access.directory);
    // ECDSA keys are much faster to generate, but the cipher suites may permit only RSA.
    const key =
      usableCipherSuites(settings.options, 'ecdsa').length > 0
        ? undefined
        : ({ algo: 'rsa', size: 2048 } as const);
    // Each instance has its own CA, so that a rehearsal cannot reach a concurrent one that has taken its port.
    const credentials = await createCredentials(files, host.clock, directory, access.secret, key);
    if (trusted !== undefined)
      await files.writeAtomic(tls.trustedCaFile, credentials.ca + trusted, {
        ...access.secret,
        volatile: true,
      });
    await files.writeAtomic(unit.environmentFile, conf, { ...access.secret, volatile: true });
    // Keep the log file open so that it can still be read after etcd exits and the temporary directory is removed.
    log = await open(unit.logFile, 'w+', 0o600);
    etcd = await start(host, unit, dataDir, settings.dataDir);
    return await use({
      ...etcd,
      clientPort,
      credentials,
      log: () => tailOf(log!),
      exitMessage: async () => exitMessage(await tailOf(log!)),
    });
  } finally {
    await etcd?.stop();
    await log?.close();
    await files.removeTree(directory);
  }
}

/**
 * Removes the systemd units and files of any throwaway etcd instances that a previous agent process left behind. Must
 * finish before a new instance is started. Never rejects.
 */
export async function removeInterruptedRehearsals({ files, paths, services, log }: AgentHost): Promise<void> {
  try {
    for (const name of (await files.list(paths.runDir)).filter((each) => each.startsWith(prefix))) {
      if (services.kind === 'systemd') await removeRuntimeUnit(name);
      await files.removeTree(join(paths.runDir, name));
    }
  } catch (error) {
    log.warn({ err: error }, 'cannot clean up the temporary etcd left by an interrupted configuration test');
  }
}

async function start(
  host: AgentHost,
  unit: TemporaryEtcdUnit,
  dataDir: string,
  realDataDir: string,
): Promise<TemporaryEtcdProcess> {
  const account = await etcdAccount(host);
  const runAs = account.kind === 'account' ? account : undefined;
  if (host.services.kind === 'systemd')
    return startTemporaryEtcdUnit(unit, { dataDir: realDataDir, ...(runAs && { user: runAs.name }) });
  if (runAs !== undefined) await host.files.makeDirectory(dataDir, { mode: 0o700, owner: runAs.owner });
  return startTemporaryEtcdProcess(unit, runAs?.owner);
}

async function tailOf(log: FileHandle): Promise<string> {
  const position = Math.max(0, (await log.stat()).size - logBytesMax);
  const { buffer, bytesRead } = await log.read({ buffer: Buffer.alloc(logBytesMax), position });
  return buffer.toString('utf8', 0, bytesRead);
}
