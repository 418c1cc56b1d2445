/**
 * Copies some keys of a database, with their history, to a small bbolt file that this package's readers accept. The file has
 * no leases or users, and is not meant for etcd.
 */
import { readBackend } from '../disk/backend.js';
import {
  BoltFile,
  boltMetaBytes,
  fnv1a,
  pageElementBytes,
  pageFlags,
  pageHeadBytes,
  type ReadAt,
} from '../disk/bolt.js';
import { ProtobufFieldReader } from '../protobuf.js';
import { encodeLeafPage, type NewBoltEntry } from './append-entries.js';

type WriteAt = (offset: number, bytes: Uint8Array) => void;

/** One branch page refers to all leaves of a bucket, which allows for 64 GiB. */
const leafBytesMax = 1024 ** 2;

export async function extractKeys(
  readAt: ReadAt,
  isSelected: (key: Uint8Array) => boolean,
  writeAt: WriteAt,
): Promise<void> {
  const source = await BoltFile.open(readAt);
  const { pageBytes, offset: metaOffset } = source.meta;
  const pages = new PageWriter(pageBytes, writeAt);
  const buckets: NewBoltEntry[] = [];
  const addBucket = (name: string): void => {
    const header = Buffer.alloc(16);
    header.writeBigUInt64LE(BigInt(pages.finishBucket()));
    buckets.push({ key: Buffer.from(name), value: header });
  };
  // The newest record may not be selected, so the revision is stored where a compaction would leave it.
  const revision = Buffer.alloc(17);
  revision.writeBigUInt64BE(BigInt((await readBackend(readAt)).revision));

  await source.forEach((await source.bucket('key'))!, (entry) => {
    if (isSelected(keyOf(entry.value))) pages.add(entry);
  });
  addBucket('key');
  const members = await source.bucket('members');
  if (members !== undefined) await source.forEach(members, (entry) => pages.add(entry));
  addBucket('members');
  pages.add({ key: Buffer.from('finishedCompactRev'), value: revision });
  const compacted = await source.get((await source.bucket('meta'))!, 'scheduledCompactRev');
  if (compacted !== undefined) pages.add({ key: Buffer.from('scheduledCompactRev'), value: compacted });
  addBucket('meta');

  const root = pages.writeRoot(buckets);
  const page = Buffer.from(await readAt(metaOffset, pageBytes));
  const meta = page.subarray(pageHeadBytes, pageHeadBytes + boltMetaBytes);
  meta.writeBigUInt64LE(BigInt(root), 16);
  meta.writeBigUInt64LE(BigInt(pages.end), 40);
  meta.writeBigUInt64LE(fnv1a(meta.subarray(0, -8)), boltMetaBytes - 8);
  for (const offset of [0, pageBytes]) writeAt(offset, page);
}

function keyOf(keyValue: Uint8Array): Uint8Array {
  for (const fields = new ProtobufFieldReader(keyValue); fields.next(); )
    if (fields.field === 1) return fields.bytes();
  return new Uint8Array();
}

/** Writes one bucket after another. Methods that write a page return its ID. */
class PageWriter {
  /** The two meta pages come first. */
  end = 2;
  private entries: NewBoltEntry[] = [];
  private bytes = 0;
  private leaves: { readonly key: Uint8Array; readonly id: number }[] = [];

  constructor(
    private readonly pageBytes: number,
    private readonly writeAt: WriteAt,
  ) {}

  add({ key, value }: NewBoltEntry): void {
    if (this.bytes >= leafBytesMax) this.writeLeaf();
    // Copying releases the source's page.
    this.entries.push({ key: new Uint8Array(key), value: new Uint8Array(value) });
    this.bytes += pageElementBytes + key.length + value.length;
  }

  finishBucket(): number {
    this.writeLeaf();
    const leaves = this.leaves.splice(0);
    if (leaves.length === 1) return leaves[0]!.id;
    // A branch element has the key's position and length, like a leaf element without its flags, and then the child.
    const page = encodeLeafPage(
      leaves.map(({ key }) => ({ key, value: new Uint8Array() })),
      this.end,
      this.pageBytes,
    );
    page.writeUInt16LE(pageFlags.branch, 8);
    for (const [index, { id }] of leaves.entries()) {
      const element = pageHeadBytes + index * pageElementBytes;
      page.copyWithin(element, element + 4, element + 12);
      page.writeBigUInt64LE(BigInt(id), element + 8);
    }
    return this.write(page);
  }

  writeRoot(buckets: readonly NewBoltEntry[]): number {
    const page = encodeLeafPage(buckets, this.end, this.pageBytes);
    for (const index of buckets.keys()) page.writeUInt32LE(1, pageHeadBytes + index * pageElementBytes);
    return this.write(page);
  }

  private writeLeaf(): void {
    const entries = this.entries.splice(0);
    this.bytes = 0;
    const id = this.write(encodeLeafPage(entries, this.end, this.pageBytes));
    this.leaves.push({ key: entries[0]?.key ?? new Uint8Array(), id });
  }

  private write(page: Uint8Array): number {
    const id = this.end;
    this.writeAt(id * this.pageBytes, page);
    this.end += page.length / this.pageBytes;
    return id;
  }
}
