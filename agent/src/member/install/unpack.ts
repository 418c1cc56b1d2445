/**
 * Extracts the etcd binaries from an uploaded file, which is either a release archive or a standalone binary. Other
 * archive entries are skipped, and a suspicious entry aborts the extraction. The file is not trusted even though its
 * SHA-256 checksum has been verified, because the operator may have supplied the wrong file.
 */
import { constants, createReadStream } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import { type Readable, Transform } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { elfArchitecture, elfHeadBytes } from '@etcd-agent/etcd';
import { extract, type Header } from 'tar-stream';

const etcdBinaryNames: ReadonlySet<string> = new Set(['etcd', 'etcdctl', 'etcdutl']);

export interface UnpackLimits {
  /** Size limit per binary. etcd itself is about 25 MB. */
  readonly binaryBytesMax: number;
  /** Size limit for the whole uncompressed archive. */
  readonly archiveBytesMax: number;
  readonly entriesMax: number;
}

export const unpackLimits: UnpackLimits = {
  binaryBytesMax: 256 * 1024 ** 2,
  archiveBytesMax: 1024 ** 3,
  entriesMax: 10_000,
};

/** The uploaded file is invalid and cannot be used. */
export class UnpackError extends Error {
  override readonly name = 'UnpackError';
}

/**
 * Extracts the etcd binaries and returns their names. `into` is the destination directory and must be empty. The
 * binaries get mode 0755 and are synced to disk. Throws UnpackError if `file` is invalid.
 */
export async function unpackEtcd(
  file: string,
  into: string,
  limits: UnpackLimits = unpackLimits,
): Promise<readonly string[]> {
  const head = await headOf(file);
  if (head[0] === 0x1f && head[1] === 0x8b) return unpackArchive(file, into, limits);
  if (elfArchitecture(head) === undefined)
    throw new UnpackError('it is neither a .tar.gz nor a Linux binary');
  await writeBinary(join(into, 'etcd'), createReadStream(file), limits.binaryBytesMax);
  return ['etcd'];
}

async function unpackArchive(file: string, into: string, limits: UnpackLimits): Promise<readonly string[]> {
  const archive = extract();
  // Ignore error events here, because the pipeline or the entry iterator reports the same errors.
  archive.on('error', () => {});
  const feeding = pipeline(
    createReadStream(file),
    createGunzip(),
    bounded(limits.archiveBytesMax, `it unpacks to more than ${limits.archiveBytesMax} bytes`),
    archive,
  );
  feeding.catch(() => {});
  const found: string[] = [];
  let entries = 0;
  try {
    for await (const entry of archive) {
      entries += 1;
      if (entries > limits.entriesMax)
        throw new UnpackError(`the archive has more than ${limits.entriesMax} entries`);
      const name = binaryName(entry.header, limits);
      if (name === undefined) {
        entry.resume();
      } else if (found.includes(name)) {
        throw new UnpackError(`it contains two binaries named ${name}`);
      } else {
        await writeBinary(join(into, name), entry as unknown as Readable, limits.binaryBytesMax);
        found.push(name);
      }
    }
    await feeding;
  } catch (error) {
    archive.destroy();
    // If the input pipeline failed, its error is the root cause.
    const cause = await feeding.then(
      () => error,
      (fed: unknown) => (error instanceof UnpackError ? error : fed),
    );
    throw asUnpackError(cause);
  }
  if (!found.includes('etcd')) throw new UnpackError('it contains no etcd binary');
  return found;
}

/** Returns the name of the executable in a tar entry, or undefined if the entry should be skipped. */
function binaryName(header: Header, { binaryBytesMax }: UnpackLimits): string | undefined {
  const parts = header.name.split('/').filter((part) => part !== '' && part !== '.');
  if (header.name.startsWith('/') || parts.includes('..') || header.name.includes('\0'))
    throw new UnpackError(`it contains the unsafe path ${JSON.stringify(header.name.slice(0, 100))}`);
  const name = parts.at(-1) ?? '';
  if (!etcdBinaryNames.has(name) || header.type === 'directory') return undefined;
  if (header.type !== 'file' && header.type !== 'contiguous-file')
    throw new UnpackError(`archive entry ${name} is a ${header.type ?? 'special entry'}, not a file`);
  if ((header.size ?? 0) > binaryBytesMax)
    throw new UnpackError(
      `archive entry ${name} is ${header.size} bytes, which exceeds the limit of ${binaryBytesMax}`,
    );
  return name;
}

async function writeBinary(path: string, from: Readable, bytesMax: number): Promise<void> {
  const flags = constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL | constants.O_NOFOLLOW;
  const handle = await open(path, flags, 0o600);
  try {
    await writeAll(handle, from, bytesMax);
    await handle.chmod(0o755);
    await handle.sync();
  } finally {
    await handle.close();
  }
}

async function writeAll(handle: FileHandle, from: Readable, bytesMax: number): Promise<void> {
  let total = 0;
  for await (const chunk of from) {
    const bytes = chunk as Buffer;
    total += bytes.length;
    if (total > bytesMax) throw new UnpackError(`it contains a binary larger than ${bytesMax} bytes`);
    await handle.writeFile(bytes);
  }
}

function bounded(bytesMax: number, errorMessage: string): Transform {
  let total = 0;
  return new Transform({
    transform(chunk: Buffer, _encoding, done) {
      total += chunk.length;
      if (total > bytesMax) done(new UnpackError(errorMessage));
      else done(null, chunk);
    },
  });
}

async function headOf(file: string): Promise<Uint8Array> {
  const handle = await open(file, 'r');
  try {
    const head = Buffer.alloc(elfHeadBytes);
    const { bytesRead } = await handle.read(head, 0, elfHeadBytes, 0);
    return head.subarray(0, bytesRead);
  } finally {
    await handle.close();
  }
}

/** Converts gunzip and tar errors to UnpackError. System errors, such as a full disk, pass through unchanged. */
function asUnpackError(error: unknown): unknown {
  const { code, message } = error as NodeJS.ErrnoException;
  if (error instanceof UnpackError || (code !== undefined && /^E[A-Z]+$/.test(code))) return error;
  return new UnpackError(`it cannot be unpacked: ${message}`, { cause: error });
}
