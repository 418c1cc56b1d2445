/** Snapshots in a bucket. Each consists of the encrypted data and a description. */
import { createHash } from 'node:crypto';
import { type FileHandle, open, rm, writeFile } from 'node:fs/promises';
import { damagedDataError, decrypt, encrypt } from './age/streams.js';
import {
  parseSnapshotName,
  type SnapshotNameParts,
  snapshotName,
  snapshotObjectKeys,
  snapshotsPrefix,
} from './formats/layout.js';
import { OffsiteError } from './formats/offsite-error.js';
import { type SnapshotDescription, snapshotDescriptionSchema } from './formats/snapshot-description.js';
import type { Bucket } from './s3/bucket.js';

export interface RemoteSnapshot extends SnapshotNameParts {
  readonly name: string;
  /** Zero if only the description exists. */
  readonly encryptedBytes: number;
  readonly modifiedAt: string;
  /** Whether both the data and the description exist. */
  readonly complete: boolean;
  /** Set if its host found the data wrong or damaged after the upload. */
  readonly defective?: true;
}

const descriptionBytesMax = 64 * 1024;
const readBytes = 1024 * 1024;

/** Encrypts and uploads a file. If the file does not match its size and checksum, nothing is stored. */
export async function uploadSnapshot(
  bucket: Bucket,
  snapshot: { file: string; description: Omit<SnapshotDescription, 'format' | 'encryptedBytes'> },
): Promise<{ name: string; description: SnapshotDescription }> {
  const draft = snapshotDescriptionSchema.parse({ ...snapshot.description, format: 1, encryptedBytes: 0 });
  const name = snapshotName(draft);
  const keys = snapshotObjectKeys(bucket.destination, draft.cluster, name);
  const mismatch = new OffsiteError(
    'invalidFile',
    `${snapshot.file} does not match its recorded size and checksum`,
    'The file was damaged after the snapshot was taken. Check the disk, and take a new snapshot.',
  );
  const file = await open(snapshot.file);
  const encryptedBytes = await bucket
    .upload(keys.data, encrypt(verified(chunksOf(file), draft, mismatch), draft.recipients), draft.sizeBytes)
    .finally(() => file.close());
  const description = { ...draft, encryptedBytes };
  await bucket.put(keys.description, Buffer.from(`${JSON.stringify(description, null, 2)}\n`));
  return { name, description };
}

/** Lists the snapshots, newest first, without reading any object. Objects with other names are ignored. */
export async function listSnapshots(bucket: Bucket, cluster: string): Promise<RemoteSnapshot[]> {
  const prefix = snapshotsPrefix(bucket.destination, cluster);
  const objects = new Map((await bucket.list(prefix)).map((object) => [object.key, object]));
  const snapshots = new Map<string, RemoteSnapshot>();
  for (const { key, modifiedAt } of objects.values()) {
    const name = /^(.*)\.(?:db\.age|json)$/.exec(key.slice(prefix.length))?.[1] ?? '';
    const parts = parseSnapshotName(name);
    if (parts === undefined) continue;
    const keys = snapshotObjectKeys(bucket.destination, cluster, name);
    const data = objects.get(keys.data);
    snapshots.set(name, {
      name,
      ...parts,
      encryptedBytes: data?.sizeBytes ?? 0,
      modifiedAt: data?.modifiedAt ?? modifiedAt,
      complete: data !== undefined && objects.has(keys.description),
      ...(objects.has(markKey(bucket, cluster, name)) && { defective: true }),
    });
  }
  // S3 tolerates 15 minutes of skew, so a date that is further beyond the upload came from a wrong clock.
  const timeOf = ({ takenAt, modifiedAt }: RemoteSnapshot): number =>
    Date.parse(Date.parse(takenAt) - Date.parse(modifiedAt) > 15 * 60_000 ? modifiedAt : takenAt);
  return [...snapshots.values()].sort((a, b) => timeOf(b) - timeOf(a) || b.revision - a.revision);
}

export async function readSnapshotDescription(
  bucket: Bucket,
  cluster: string,
  name: string,
): Promise<SnapshotDescription> {
  const key = snapshotObjectKeys(bucket.destination, cluster, name).description;
  const where = `s3://${bucket.destination.bucket}/${key}`;
  const result = snapshotDescriptionSchema.safeParse(parseJson(await bucket.get(key, descriptionBytesMax)));
  if (!result.success)
    throw damagedDataError(`${where} is not a snapshot description that this release can read`);
  if (snapshotName(result.data) !== name) throw damagedDataError(`${where} describes a different snapshot`);
  return result.data;
}

/** Downloads, decrypts and verifies a snapshot. `toFile` must not exist, and is removed again after a failure. */
export async function downloadSnapshot(
  bucket: Bucket,
  cluster: string,
  name: string,
  identities: readonly string[],
  toFile: string,
): Promise<SnapshotDescription> {
  const description = await readSnapshotDescription(bucket, cluster, name);
  const key = snapshotObjectKeys(bucket.destination, cluster, name).data;
  const where = `s3://${bucket.destination.bucket}/${key}`;
  const mismatch = damagedDataError(`${where} does not match the size and checksum in its description`);
  const file = await open(toFile, 'wx', 0o600);
  try {
    await writeFile(file, verified(decrypt(bucket.download(key), identities, where), description, mismatch));
    await file.sync();
    return description;
  } catch (error) {
    await rm(toFile, { force: true });
    throw error;
  } finally {
    await file.close();
  }
}

/**
 * Marks a snapshot as wrong or damaged. The mark is an object of its own, so it shows in a listing and needs no
 * permission to read or overwrite.
 */
export function markSnapshotDefective(
  bucket: Bucket,
  cluster: string,
  name: string,
  reason: string,
): Promise<void> {
  return bucket.put(markKey(bucket, cluster, name), Buffer.from(`${reason}\n`));
}

/** Deletes the description first, so that an interruption leaves an incomplete snapshot instead of a false one. */
export async function deleteSnapshot(
  bucket: Bucket,
  cluster: string,
  name: string,
  isDefective = false,
): Promise<void> {
  const keys = snapshotObjectKeys(bucket.destination, cluster, name);
  await bucket.delete(keys.description);
  await bucket.delete(keys.data);
  if (isDefective) await bucket.delete(markKey(bucket, cluster, name));
}

function markKey({ destination }: Bucket, cluster: string, name: string): string {
  return `${snapshotsPrefix(destination, cluster)}${name}.defect`;
}

/** Each chunk is valid only until the next one is requested, because they share a buffer. */
async function* chunksOf(file: FileHandle): AsyncGenerator<Buffer> {
  const buffer = Buffer.allocUnsafe(readBytes);
  for (;;) {
    const { bytesRead } = await file.read(buffer, 0, readBytes);
    if (bytesRead === 0) return;
    yield buffer.subarray(0, bytesRead);
  }
}

async function* verified(
  source: AsyncIterable<Buffer>,
  expected: Pick<SnapshotDescription, 'sizeBytes' | 'sha256'>,
  mismatch: Error,
): AsyncGenerator<Buffer> {
  const hash = createHash('sha256');
  let sizeBytes = 0;
  for await (const chunk of source) {
    sizeBytes += chunk.length;
    if (sizeBytes > expected.sizeBytes) throw mismatch;
    hash.update(chunk);
    yield chunk;
  }
  if (sizeBytes !== expected.sizeBytes || hash.digest('hex') !== expected.sha256) throw mismatch;
}

function parseJson(bytes: Buffer): unknown {
  try {
    return JSON.parse(bytes.toString());
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return undefined;
  }
}
