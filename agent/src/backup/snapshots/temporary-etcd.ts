/**
 * Runs a single-member etcd in a temporary directory. To keep other local users from reading the cluster's data, this
 * etcd listens on loopback and requires a client certificate. The credentials are single-use and exist only in the
 * agent's memory and the temporary directory.
 */

import { join } from 'node:path';
import { timeoutMsForSize } from '@etcd-agent/etcd';
import {
  createAuthority,
  createCsr,
  generateKey,
  issueCertificate,
  type KeyRequest,
  readCertificateRequest,
} from '@etcd-agent/pki';
import {
  type Clock,
  describeProgramResult,
  type Files,
  freeLoopbackPorts,
  type LauncherConfig,
  lastOutputLines,
  linuxFiles,
  type ProgramResult,
  runTemporaryProgram,
  StallWatchdog,
} from '@etcd-agent/platform';
import { formatDuration } from '@etcd-agent/protocol';
import { etcdEnvironment } from '../../member/binary/etcd-binary.js';
import { isExitCausedByData } from './plan/exit-cause.js';

const key = { algo: 'ecdsa', size: 256 } as const;
/**
 * Certificate lifetime for the temporary etcd, long enough that the certificates remain valid if the clock jumps
 * forward. The long lifetime is safe because the issuing CA is trusted only for this instance.
 */
const expiry = '850000h';
/**
 * The client certificate's CN, which etcd uses as the username. `root` is used because it always exists and has full
 * access when authentication is enabled.
 */
const user = 'root';

export interface TemporaryCredentials {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** Generates single-use credentials and writes them to `directory` for etcd. */
export async function createCredentials(
  files: Files,
  clock: Clock,
  directory: string,
  serverKey: KeyRequest = key,
): Promise<TemporaryCredentials> {
  const now = clock.now();
  const authority = await createAuthority({
    subject: { CN: 'trial restore', names: [] },
    key,
    expiry,
    now,
  });
  const own = await generateKey(serverKey);
  const subject = { CN: user, names: [] };
  const { publicKey } = await readCertificateRequest(await createCsr({ key: own, subject, hosts: [] }));
  const cert = await issueCertificate({
    authority,
    publicKey,
    subject,
    hosts: ['127.0.0.1'],
    uris: [],
    usages: ['signing', 'server auth', 'client auth'],
    expiry,
    now,
  });
  const credentials = { ca: authority.certificate, cert, key: own };
  for (const [name, text] of Object.entries(credentials))
    await files.writeAtomic(join(directory, `${name}.pem`), text, { mode: 0o600, volatile: true });
  return credentials;
}

export interface TemporaryEtcdOptions {
  readonly launcher: LauncherConfig;
  readonly etcd: string;
  readonly name: string;
  /** Contains the credentials, and the data in `temporaryDataDir`. */
  readonly directory: string;
  readonly quotaBytes: number;
  readonly extraFlags?: readonly string[];
  /** Kills etcd. */
  readonly signal?: AbortSignal | undefined;
}

export interface TemporaryEtcd {
  readonly endpoint: string;
  readonly peerURL: string;
  /** Returns the exit status and last log lines, or undefined while etcd is running. */
  readonly exitReason: () => string | undefined;
  /** Whether etcd exited because of its data, as opposed to being killed or never being started. */
  readonly hasRejectedData: () => boolean;
  /** The last resort for one step, based on the size of the data at the start. */
  readonly stepMsMax: number;
  /** Waits for `work`, and kills etcd if that makes no progress meanwhile. `exitReason` then says so. */
  whileProgressing<T>(work: Promise<T>): Promise<T>;
  /** Waits until etcd has exited. Rejects if the files that it left are unsafe to use. */
  kill(): Promise<void>;
}

/** A last resort: every caller has shorter deadlines of its own. */
const lifetimeMsMax = 24 * 60 * 60_000;

export function temporaryDataDir(directory: string): string {
  return join(directory, 'data');
}

/** Launches etcd without waiting for it to become ready. */
export async function startTemporaryEtcd(options: TemporaryEtcdOptions): Promise<TemporaryEtcd> {
  const [client, peer] = (await freeLoopbackPorts(2)) as [number, number];
  const endpoint = `https://127.0.0.1:${client}`;
  const peerURL = `https://127.0.0.1:${peer}`;
  const stepMsMax = timeoutMsForSize(await linuxFiles.usedBytes(temporaryDataDir(options.directory)));
  const watch = new StallWatchdog();
  const stopping = new AbortController();
  const run = runTemporaryProgram(options.launcher, {
    binary: options.etcd,
    directory: options.directory,
    args: ({ directory }) => argumentsOf({ ...options, directory }, endpoint, peerURL),
    environment: etcdEnvironment,
    timeoutMs: lifetimeMsMax,
    watch,
    signal: AbortSignal.any([stopping.signal, options.signal ?? stopping.signal]),
  });
  let exitReason: string | undefined;
  let hasRejectedData = false;
  run.then(
    (result) => {
      exitReason ??= describeExit(result);
      hasRejectedData = isExitCausedByData(result);
    },
    (error: Error) => {
      exitReason = error.message;
    },
  );
  return {
    endpoint,
    peerURL,
    exitReason: () => exitReason,
    hasRejectedData: () => hasRejectedData,
    stepMsMax,
    whileProgressing: (work) =>
      watch.during(work, () => {
        exitReason ??= `it made no progress for ${formatDuration(watch.stallMs)}`;
        stopping.abort();
      }),
    async kill() {
      stopping.abort();
      await run;
    },
  };
}

function describeExit(result: ProgramResult): string {
  if (result.kind !== 'exited') return describeProgramResult('etcd', { ...result, stdout: '', stderr: '' });
  // A Go stack trace would displace the error.
  const stderr = result.stderr.replace(/,"stacktrace":".*"/g, '');
  return `exit ${result.code}: ${lastOutputLines({ ...result, stderr }, 2)}`;
}

/** Builds the etcd command line, using only flags that all versions since 3.3 support. */
function argumentsOf(options: TemporaryEtcdOptions, client: string, peer: string): string[] {
  const pemFile = (name: string) => join(options.directory, `${name}.pem`);
  const tlsFlags = (prefix: string) => [
    `--${prefix}cert-file=${pemFile('cert')}`,
    `--${prefix}key-file=${pemFile('key')}`,
    `--${prefix}trusted-ca-file=${pemFile('ca')}`,
    `--${prefix}client-cert-auth`,
  ];
  return [
    `--name=${options.name}`,
    `--data-dir=${temporaryDataDir(options.directory)}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
    // Use short timeouts to speed up startup. This is safe because a lone member always wins the election.
    '--heartbeat-interval=10',
    '--election-timeout=100',
    `--quota-backend-bytes=${options.quotaBytes}`,
    ...tlsFlags(''),
    ...tlsFlags('peer-'),
    ...(options.extraFlags ?? []),
  ];
}
