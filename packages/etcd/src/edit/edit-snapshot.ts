/**
 * Adds one revision to a snapshot, as an etcd transaction would, and replaces its users. A temporary etcd could do the
 * same, but it would expire leases, reject writes during an alarm and need disk space for two more copies.
 */
import { createHash } from 'node:crypto';
import { readBackend } from '../disk/backend.js';
import { BoltFile, type ReadAt } from '../disk/bolt.js';
import type { AuthTables } from '../disk/stored-auth.js';
import { readCompaction } from '../history/compaction.js';
import { encodeMessage, ProtobufMessage } from '../protobuf.js';
import {
  appendBoltEntries,
  type BoltOverlay,
  type NewBoltEntry,
  replaceBoltBuckets,
  withOverlay,
} from './append-entries.js';
import { encodeAuthBuckets } from './edit-auth.js';

export type KeyEdit =
  | { readonly kind: 'put'; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly kind: 'delete'; readonly key: Uint8Array };

export interface EditedSnapshot extends BoltOverlay {
  readonly sha256: string;
}

const revisionBytes = 17;
const chunkBytes = 1024 * 1024;

/**
 * Each key may appear in only one edit. The result has a checksum, and depends only on the arguments.
 *
 * @param auth replaces the authentication settings, which does not change the revision
 */
export async function editSnapshot(
  readAt: ReadAt,
  edits: readonly KeyEdit[],
  auth?: AuthTables,
): Promise<EditedSnapshot> {
  if (auth === undefined) return withChecksum(readAt, await editKeys(readAt, edits));
  const keys = edits.length === 0 ? undefined : await editKeys(readAt, edits);
  const { bytes, patches } = await replaceBoltBuckets(
    keys === undefined ? readAt : withOverlay(readAt, keys),
    encodeAuthBuckets(auth),
  );
  return withChecksum(readAt, { bytes, patches: [...(keys?.patches ?? []), ...patches] });
}

async function editKeys(readAt: ReadAt, edits: readonly KeyEdit[]): Promise<BoltOverlay> {
  const file = await BoltFile.open(readAt);
  const revision = (await currentRevision(readAt)) + 1n;
  const stored = await storedRecords(file, edits);
  const entries = edits
    .filter(({ kind, key }) => kind === 'put' || stored.has(key.toHex()))
    .map((edit, index) => encodeEdit(edit, stored.get(edit.key.toHex()), revision, index));
  return appendBoltEntries(readAt, 'key', entries);
}

/** An unfinished compaction may already have removed the newest record. */
async function currentRevision(readAt: ReadAt): Promise<bigint> {
  const revision = BigInt((await readBackend(readAt)).revision);
  const compacted = BigInt((await readCompaction(readAt)).scheduled);
  return compacted > revision ? compacted : revision;
}

/** Returns the latest `mvccpb.KeyValue` of each edited key that exists. */
async function storedRecords(
  file: BoltFile,
  edits: readonly KeyEdit[],
): Promise<Map<string, ProtobufMessage>> {
  const keys = new Set(edits.map(({ key }) => key.toHex()));
  const records = new Map<string, ProtobufMessage>();
  for await (const entry of file.entries((await file.bucket('key'))!)) {
    const record = new ProtobufMessage(entry.value);
    const key = record.bytes(1).toHex();
    if (!keys.has(key)) continue;
    if (entry.key.length === revisionBytes) records.set(key, record);
    else records.delete(key);
  }
  return records;
}

function encodeEdit(
  edit: KeyEdit,
  previous: ProtobufMessage | undefined,
  revision: bigint,
  index: number,
): NewBoltEntry {
  const key = Buffer.alloc(revisionBytes, '_');
  key.writeBigUInt64BE(revision, 0);
  key.writeBigUInt64BE(BigInt(index), 9);
  if (edit.kind === 'delete')
    return { key: Buffer.concat([key, Buffer.from('t')]), value: encodeMessage(edit.key) };
  const createRevision = previous?.uint64(2) ?? revision;
  const version = (previous?.uint64(4) ?? 0n) + 1n;
  return { key, value: encodeMessage(edit.key, createRevision, revision, version, edit.value) };
}

async function withChecksum(readAt: ReadAt, database: BoltOverlay): Promise<EditedSnapshot> {
  const read = withOverlay(readAt, database);
  const hash = createHash('sha256');
  for (let offset = 0; offset < database.bytes; offset += chunkBytes)
    hash.update(await read(offset, chunkBytes));
  const checksum = hash.copy().digest();
  return {
    bytes: database.bytes + checksum.length,
    patches: [...database.patches, { offset: database.bytes, data: checksum }],
    sha256: hash.update(checksum).digest('hex'),
  };
}
