/**
 * Copies some keys of a database, with their history, to a small bbolt file that this package's readers accept. The file has
 * no leases or users, and is not meant for etcd.
 */
import { readBackend } from '../disk/backend.js';
import { BoltFile, type ReadAt } from '../disk/bolt.js';
import { ProtobufFieldReader } from '../protobuf.js';
import { PageWriter, type WriteAt } from './page-writer.js';

/** Large leaves need few writes and little padding. */
const leafBytesMax = 1024 ** 2;

export async function extractKeys(
  readAt: ReadAt,
  isSelected: (key: Uint8Array) => boolean,
  writeAt: WriteAt,
): Promise<void> {
  const source = await BoltFile.open(readAt);
  const pages = new PageWriter(source.meta.pageBytes, writeAt, leafBytesMax);
  // The newest record may not be selected, so the revision is stored where a compaction would leave it.
  const revision = Buffer.alloc(17);
  revision.writeBigUInt64BE(BigInt((await readBackend(readAt)).revision));

  await source.forEach((await source.bucket('key'))!, (entry) => {
    if (isSelected(keyOf(entry.value))) pages.add(entry);
  });
  pages.finishBucket('key');
  const members = await source.bucket('members');
  if (members !== undefined) await source.forEach(members, (entry) => pages.add(entry));
  pages.finishBucket('members');
  pages.add({ key: Buffer.from('finishedCompactRev'), value: revision });
  const compacted = await source.get((await source.bucket('meta'))!, 'scheduledCompactRev');
  if (compacted !== undefined) pages.add({ key: Buffer.from('scheduledCompactRev'), value: compacted });
  pages.finishBucket('meta');
  pages.finish();
}

function keyOf(keyValue: Uint8Array): Uint8Array {
  for (const fields = new ProtobufFieldReader(keyValue); fields.next();)
    if (fields.field === 1) return fields.bytes();
  return new Uint8Array();
}
