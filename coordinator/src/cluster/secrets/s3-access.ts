/** Reads the files that `snapshots.s3` names. */
import { stat } from 'node:fs/promises';
import {
  CredentialProcess,
  type Credentials,
  type CredentialsFile,
  isOffsiteError,
  parseCredentials,
  type S3Destination,
} from '@etcd-agent/offsite/formats';
import { runProgram } from '@etcd-agent/platform';
import type { S3Settings, UploadConfig } from '@etcd-agent/protocol';
import { shellQuote } from '../../base/advice/shell-quote.js';
import { Failure } from '../../base/failure.js';
import { readCaFile, readSmallFile } from './referenced-files.js';

/** Throws Failure if `caFile` is unreadable or has no certificate. */
export async function readS3Destination(settings: S3Settings): Promise<S3Destination> {
  const { endpoint, bucket, prefix, region, addressing, proxy, caFile } = settings;
  const ca = caFile === undefined ? undefined : await readCaFile(caFile, 'S3 CA file');
  return {
    endpoint,
    bucket,
    prefix,
    region,
    ...(addressing && { addressing }),
    ...(proxy && { proxy }),
    ...(ca && { ca }),
  };
}

/** One command opens the bucket several times, but should run the program only once. */
const processes = new Map<string, CredentialProcess>();

/** Returns the coordinator's own credentials. Throws Failure if the file is unusable. */
export async function readS3Credentials(path: string): Promise<Credentials | CredentialProcess> {
  const file = await readCredentialsFile(path);
  if (!('command' in file)) return file;
  await refuseUntrustedFile(path);
  const variables = Object.entries(process.env).filter(([name]) => !name.startsWith('COORDINATOR_'));
  const env = Object.fromEntries(variables) as Record<string, string>;
  const key = JSON.stringify(file);
  const source =
    processes.get(key) ??
    new CredentialProcess({
      ...file,
      run: (program, args, limits) => runProgram(program, args, { ...limits, env }),
      nowMs: Date.now,
      warn: (message) => process.emitWarning(`${message}; continuing with the previous ones`),
    });
  processes.set(key, source);
  return source;
}

/** Returns the part of the file that the agents receive, which never includes a program. */
export async function readAgentS3Credentials(path: string): Promise<UploadConfig['credentials']> {
  const file = await readCredentialsFile(path);
  return 'command' in file ? { ...(file.proxyAuth && { proxyAuth: file.proxyAuth }) } : file;
}

/** The path can come from an agent's spec, and the file selects a program that runs with access to the CA keys. */
async function refuseUntrustedFile(path: string): Promise<void> {
  const { uid, mode } = await stat(path);
  if ([0, process.getuid?.()].includes(uid) && (mode & 0o022) === 0) return;
  throw new Failure({
    exit: 'usage',
    what: `${path} sets credential_process, but another user can change the file`,
    next: `check its contents, then: chown "$(id -u)" ${shellQuote(path)} && chmod 600 ${shellQuote(path)}`,
  });
}

/** The message of a Failure never quotes the file's contents. */
async function readCredentialsFile(path: string): Promise<CredentialsFile> {
  const text = await readSmallFile(path, 'S3 credentials file');
  try {
    return parseCredentials(text, path);
  } catch (error) {
    throw offsiteFailure(error, 'cannot use the S3 credentials');
  }
}

/** Converts an OffsiteError to a Failure that starts with `what`. Returns any other error unchanged. */
export function offsiteFailure(error: unknown, what: string): unknown {
  if (!isOffsiteError(error)) return error;
  const exit = error.kind === 'invalidFile' ? 'usage' : 'failed';
  return new Failure({ exit, what: `${what}: ${error.message}`, cause: error.likelyCause }, { cause: error });
}
