/** Selects this host's S3 credentials. The program in agent.yaml takes precedence over keys from the coordinator. */
import { dirname, join } from 'node:path';
import {
  CredentialProcess,
  type Credentials,
  credentialProcessError,
  OffsiteError,
  type Renewal,
  renewalSchema,
} from '@etcd-agent/offsite/formats';
import { linuxFiles, runProgram } from '@etcd-agent/platform';
import type { UploadConfig, UploadStatus } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { StateFile } from '../../host/state/state-file.js';

type Host = Pick<AgentHost, 'config' | 'paths'>;

interface Program {
  readonly command: string;
  /** The agent and its workers share the credentials through this file, which does not survive a reboot. */
  readonly cacheFile: string;
}

/** A worker's configuration. The link's schema has no `program`, so a coordinator cannot supply one. */
export type WorkerConfig = UploadConfig & { readonly program?: Program | undefined };

export function workerConfig(host: Host, config: UploadConfig): WorkerConfig {
  return { ...config, program: programOf(host) };
}

/** @throws {OffsiteError} if there are neither keys nor a program */
export function credentialsOf({ credentials, program }: WorkerConfig): Credentials | CredentialProcess {
  const { accessKeyId, secretAccessKey, proxyAuth } = credentials;
  if (program !== undefined) return openProcess(program, proxyAuth);
  if (accessKeyId && secretAccessKey) return { ...credentials, accessKeyId, secretAccessKey };
  throw new OffsiteError(
    'wrongCredentials',
    'this host has no S3 credentials',
    "The coordinator's credential_process is never sent to a host. Set s3CredentialProcess in /etc/etcd-agent/agent.yaml, and restart etcd-agent.",
  );
}

/** Runs the program if a renewal is due, so that a failure is reported before an upload depends on it. */
export async function renewCredentials(host: Host): Promise<UploadStatus['failure']> {
  const program = programOf(host);
  if (program !== undefined) await Promise.allSettled([openProcess(program).current()]);
  return readRenewalFailure(host);
}

export async function forgetCredentials(host: Host): Promise<void> {
  const program = programOf(host);
  if (program !== undefined) await cacheOf(program).save(undefined);
}

export async function readRenewalFailure(host: Host): Promise<UploadStatus['failure']> {
  const program = programOf(host);
  const failure = program && (await cacheOf(program).read())?.failure;
  if (failure === undefined) return null;
  const { kind, message, likelyCause } = credentialProcessError(failure.message.slice(0, 1_000));
  return { since: new Date(failure.sinceMs).toISOString(), problem: { kind, message, likelyCause } };
}

function programOf({ config: { s3CredentialProcess: command }, paths }: Host): Program | undefined {
  return command ? { command, cacheFile: join(paths.runDir, 's3-credentials.json') } : undefined;
}

function openProcess(program: Program, proxyAuth?: string): CredentialProcess {
  const file = cacheOf(program);
  const save = async (renewal: Renewal): Promise<void> => {
    await linuxFiles.makeDirectory(dirname(file.path), { mode: 0o755 });
    await file.save(renewal);
  };
  const cache = { read: () => file.read(), save };
  return new CredentialProcess({
    command: program.command,
    proxyAuth,
    run: runProgram,
    nowMs: Date.now,
    cache,
  });
}

function cacheOf({ cacheFile }: Program): StateFile<Renewal> {
  return new StateFile(linuxFiles, cacheFile, {
    schema: renewalSchema,
    onDamage: 'absent',
    onReadError: 'absent',
  });
}
