/** Reads the files that `snapshots.s3` names. They stay on the coordinator's host and are never copied into the state. */
import { readFile, stat } from 'node:fs/promises';
import {
  type Credentials,
  type Destination,
  isOffsiteError,
  parseCredentials,
} from '@etcd-agent/offsite/formats';
import { decodeCertificateFile, PkiError } from '@etcd-agent/pki';
import type { S3Settings } from '@etcd-agent/protocol';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';

/** Large enough for a distribution's whole CA bundle. */
const fileBytesMax = 512 * 1024;

/** Throws Failure if `caFile` is unreadable or has no certificate. */
export async function readDestination(settings: S3Settings): Promise<Destination> {
  const { endpoint, bucket, prefix, region, addressing, proxy, caFile } = settings;
  const ca = caFile === undefined ? undefined : await readCa(caFile);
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

/** Throws Failure if the file is unreadable or invalid. The message never quotes the file's contents. */
export async function readCredentials(path: string): Promise<Credentials> {
  const text = (await readSmallFile(path, 'S3 credentials file')).toString('utf8');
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

async function readCa(path: string): Promise<string> {
  const bytes = await readSmallFile(path, 'S3 CA file');
  try {
    // Decoding drops a private key that is stored in the same file.
    return decodeCertificateFile(bytes, path).join('');
  } catch (error) {
    if (!(error instanceof PkiError)) throw error;
    throw new Failure({
      exit: 'usage',
      what: `cannot use the S3 CA file: ${error.message}`,
      ...refusals.s3FileUnusable(),
    });
  }
}

async function readSmallFile(path: string, kind: string): Promise<Buffer> {
  const unusable = (why: string) =>
    new Failure({
      exit: 'usage',
      what: `cannot read the ${kind} ${path}: ${why}`,
      ...refusals.s3FileUnusable(),
    });
  const rethrow = ({ code }: NodeJS.ErrnoException): never => {
    throw unusable(code === 'ENOENT' ? 'no such file' : (code ?? 'unknown error'));
  };
  const status = await stat(path).catch(rethrow);
  if (status.isCharacterDevice() || status.size > fileBytesMax) throw unusable('it is not a small text file');
  return readFile(path).catch(rethrow);
}
