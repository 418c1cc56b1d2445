/** Manages a throwaway etcd instance, which is used to test a change before it is applied to the real member. */
import { join } from 'node:path';
import {
  type EtcdVersion,
  exitMessage,
  parseEnvFile,
  renderArchitectureConf,
  usableCipherSuites,
} from '@etcd-agent/etcd';
import {
  describeProgramResult,
  freeLoopbackPorts,
  type LaunchedProgram,
  minimalEnvironment,
  readInheritedSettings,
  removeAbandonedUnits,
  runTemporaryProgram,
} from '@etcd-agent/platform';
import type { RehearsalResult, RehearsedSettings } from '@etcd-agent/protocol';
import { formatBytes } from '@etcd-agent/protocol';
import { createCredentials, type TemporaryCredentials } from '../../backup/snapshots/temporary-etcd.js';
import type { AgentHost } from '../../host/agent-host.js';
import { createLauncher } from '../../host/launcher.js';
import { rehearsalConf } from './plan/rehearsal-settings.js';

const prefix = 'etcd-rehearsal-';
const lifetimeMsMax = 120_000;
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

export interface RehearsalEtcd {
  /** Resolves with the reason for etcd's exit. Never rejects. */
  readonly exited: Promise<string>;
  readonly clientPort: number;
  readonly credentials: TemporaryCredentials;
  pid(): Promise<number | undefined>;
  /** Returns the end of the log, while etcd is running. */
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
  readonly paths: Pick<AgentHost['paths'], 'runDir' | 'stateDir'>;
}

/** Returns the parent of the temporary etcd's directory. Under systemd, `runDir` is on a small tmpfs. */
function scratchDirectory({ services, paths }: ScratchHost): string {
  return services.kind === 'systemd' ? paths.stateDir : paths.runDir;
}

/**
 * Launches a throwaway etcd, calls `use`, and then cleans up. etcd may not be ready yet when `use` is called. Throws
 * EtcdConfError for invalid settings.
 */
async function withRehearsalEtcd<T>(
  host: AgentHost,
  candidate: Candidate,
  use: (etcd: RehearsalEtcd) => Promise<T>,
): Promise<T> {
  const { files } = host;
  const { version, settings, trusted } = candidate;
  const name = `${prefix}${host.chance.uuid().slice(0, 8)}`;
  const directory = join(scratchDirectory(host), name);
  const [clientPort, peerPort] = (await freeLoopbackPorts(2)) as [number, number];
  const environmentIn = (visible: string): Record<string, string> => {
    const file = (base: string) => join(visible, base);
    const tls = { certFile: file('cert.pem'), keyFile: file('key.pem'), trustedCaFile: file('ca.pem') };
    const isolation = { name, dataDir: file('data'), clientPort, peerPort, client: tls, peer: tls };
    const conf =
      rehearsalConf(settings, isolation, version) +
      renderArchitectureConf(process.arch, version) +
      goRuntimeConf;
    return { ...minimalEnvironment, ...Object.fromEntries(parseEnvFile(conf).values) };
  };
  // Validate the settings here, because the launcher would report the error as a failed start.
  environmentIn(directory);
  let etcd: LaunchedEtcd | undefined;
  try {
    await files.makeDirectory(directory, { mode: 0o700 });
    // ECDSA keys are much faster to generate, but the cipher suites may permit only RSA.
    const key =
      usableCipherSuites(settings.options, 'ecdsa').length > 0
        ? undefined
        : ({ algo: 'rsa', size: 2048 } as const);
    // Each instance has its own CA, so that a rehearsal cannot reach a concurrent one that has taken its port.
    const credentials = await createCredentials(files, host.clock, directory, key);
    if (trusted !== undefined)
      await files.writeAtomic(join(directory, 'ca.pem'), credentials.ca + trusted, {
        mode: 0o600,
        volatile: true,
      });
    etcd = await launch(host, candidate, directory, environmentIn);
    return await use({ ...etcd, clientPort, credentials });
  } finally {
    await etcd?.stop();
    await files.removeTree(directory);
  }
}

/**
 * Removes the systemd units and files of any throwaway etcd instances that a previous agent process left behind. Must
 * finish before a new instance is started. Never rejects.
 */
export async function removeInterruptedRehearsals(host: AgentHost): Promise<void> {
  const { files, paths, services, log } = host;
  const scratch = scratchDirectory(host);
  try {
    if (services.kind === 'systemd') await removeAbandonedUnits(paths.runDir);
    for (const name of await files.list(scratch))
      if (name.startsWith(prefix)) await files.removeTree(join(scratch, name));
  } catch (error) {
    log.warn({ err: error }, 'cannot clean up the temporary etcd left by an interrupted configuration test');
  }
}

interface LaunchedEtcd extends Pick<RehearsalEtcd, 'exited' | 'pid' | 'log'> {
  /** Kills etcd and waits for it to exit. */
  stop(): Promise<void>;
}

async function launch(
  host: AgentHost,
  { binary, settings }: Candidate,
  directory: string,
  environmentIn: (directory: string) => Record<string, string>,
): Promise<LaunchedEtcd> {
  const stopping = new AbortController();
  let running: LaunchedProgram | undefined;
  const exited = runTemporaryProgram(await createLauncher(host), {
    binary,
    directory,
    args: () => [],
    environment: (visible) => environmentIn(visible.directory),
    ...(host.services.kind === 'systemd' && {
      sandbox: await readInheritedSettings({ dataDir: settings.dataDir }),
    }),
    timeoutMs: lifetimeMsMax,
    signal: stopping.signal,
    onLaunch: (launched) => {
      running = launched;
    },
  }).then(
    (result) => exitMessage(result.stdout + result.stderr) ?? describeProgramResult('etcd', result),
    (error: Error) => error.message,
  );
  return {
    exited,
    pid: async () => running?.pid(),
    async log() {
      // The launcher removes the output when etcd exits, which `exited` reports.
      const output = await running?.output().catch(() => undefined);
      return output === undefined ? '' : output.stdout + output.stderr;
    },
    async stop() {
      stopping.abort();
      await exited;
    },
  };
}
