/** Selects this host's S3 credentials. The program in agent.yaml takes precedence over keys from the coordinator. */
import { access, constants } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import {
  CredentialProcess,
  type CredentialRenewal,
  type Credentials,
  credentialProcessError,
  credentialRenewalSchema,
  OffsiteError,
} from '@etcd-agent/offsite/formats';
import { linuxFiles, minimalEnvironment, runProgram } from '@etcd-agent/platform';
import type { UploadConfig, UploadStatus } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { StateFile } from '../../host/state/state-file.js';

type Host = Pick<AgentHost, 'config' | 'paths'>;

interface CredentialCommand {
  readonly command: string;
  /** The agent and its workers share the credentials through this file, which does not survive a reboot. */
  readonly cacheFile: string;
}

/** A worker's configuration. The link's schema has no `program`, so a coordinator cannot supply one. */
export type UploadWorkerConfig = UploadConfig & { readonly program?: CredentialCommand | undefined };

export function uploadWorkerConfig(host: Host, config: UploadConfig): UploadWorkerConfig {
  return { ...config, program: credentialCommandOf(host) };
}

/** @throws {OffsiteError} if there are neither keys nor a program */
export function bucketCredentials({
  credentials,
  program,
}: UploadWorkerConfig): Credentials | CredentialProcess {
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
  const program = credentialCommandOf(host);
  if (program !== undefined) await Promise.allSettled([openProcess(program).current()]);
  return readRenewalFailure(host);
}

export async function removeCachedCredentials(host: Host): Promise<void> {
  const program = credentialCommandOf(host);
  if (program === undefined) return;
  await cacheOf(program).save(undefined);
  await linuxFiles.removeTree(privateHomeOf(program));
}

export async function readRenewalFailure(host: Host): Promise<UploadStatus['failure']> {
  const program = credentialCommandOf(host);
  const failure = program && (await cacheOf(program).read())?.failure;
  if (failure === undefined) return null;
  const { kind, message, likelyCause } = credentialProcessError(failure.message.slice(0, 1_000));
  return { since: new Date(failure.sinceMs).toISOString(), problem: { kind, message, likelyCause } };
}

function credentialCommandOf({
  config: { s3CredentialProcess: command },
  paths,
}: Host): CredentialCommand | undefined {
  return command ? { command, cacheFile: join(paths.runDir, 's3-credentials.json') } : undefined;
}

function openProcess(program: CredentialCommand, proxyAuth?: string): CredentialProcess {
  const file = cacheOf(program);
  const save = async (renewal: CredentialRenewal): Promise<void> => {
    await linuxFiles.makeDirectory(dirname(file.path), { mode: 0o755 });
    await file.save(renewal);
  };
  const cache = { read: () => file.read(), save };
  return new CredentialProcess({
    command: program.command,
    proxyAuth,
    run: async (binary, args, limits) =>
      runProgram(binary, args, {
        ...limits,
        env: { ...minimalEnvironment, HOME: await writableHome(program) },
      }),
    nowMs: Date.now,
    cache,
  });
}

/** Tools such as the AWS CLI keep a cache in `HOME`, but the agent's systemd sandbox hides the account's own. */
async function writableHome(program: CredentialCommand): Promise<string> {
  try {
    await access(homedir(), constants.W_OK);
    return homedir();
  } catch {
    const home = privateHomeOf(program);
    // A program that writes nothing works without the directory.
    await linuxFiles.makeDirectory(home, { mode: 0o700 }).catch(() => {});
    return home;
  }
}

function privateHomeOf({ cacheFile }: CredentialCommand): string {
  return join(dirname(cacheFile), 's3-home');
}

function cacheOf({ cacheFile }: CredentialCommand): StateFile<CredentialRenewal> {
  return new StateFile(linuxFiles, cacheFile, {
    schema: credentialRenewalSchema,
    onDamage: 'absent',
    onReadError: 'absent',
  });
}
