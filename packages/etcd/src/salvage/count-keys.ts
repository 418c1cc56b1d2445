/** Counts the keys of a database in one scan. `snapshotKeys` would also sort them, which takes several times as long. */

import { BoltFile, type ReadAt } from '../disk/bolt.js';
import { ProtobufFieldReader } from '../protobuf.js';
import { revisionKeyBytes } from './repair/leaf-records.js';
import { keyBucket } from './stored-records.js';

const loadMax = 0.8;

/** It compares hashes of 53 bits, so a million keys have a chance of 1 in 18,000 to be counted one short. */
export async function countKeys(readAt: ReadAt): Promise<number> {
  const file = await BoltFile.open(readAt);
  const newer = new HashSet();
  let count = 0;
  await file.forEachBeyond(await keyBucket(file), undefined, -1, ({ key, value }) => {
    const fields = new ProtobufFieldReader(value);
    // A restore raises the revision by adding an empty record.
    const isNewest = fields.next() && fields.field === 1 && newer.add(hashOf(fields.bytes()));
    if (isNewest && key.length === revisionKeyBytes) count += 1;
    return true;
  });
  return count;
}

/** Takes much less memory than a `Set`. Zero marks a free slot. */
class HashSet {
  private slots = new Float64Array(1024);
  private size = 0;

  /** Returns false if the set already has the hash. */
  add(hash: number): boolean {
    const { slots } = this;
    let at = hash % slots.length;
    for (; slots[at] !== 0; at = (at + 1) % slots.length) if (slots[at] === hash) return false;
    slots[at] = hash;
    this.size += 1;
    if (this.size > loadMax * slots.length) this.grow();
    return true;
  }

  private grow(): void {
    const { slots } = this;
    this.slots = new Float64Array(2 * slots.length);
    this.size = 0;
    for (const hash of slots) if (hash !== 0) this.add(hash);
  }
}

/** Combines two multiplicative hashes into a positive integer. */
function hashOf(key: Uint8Array): number {
  let low = 0x811c9dc5;
  let high = key.length;
  for (let at = 0; at < key.length; at++) {
    low = Math.imul(low ^ key[at]!, 0x9e3779b1);
    low ^= low >>> 15;
    high = Math.imul(high ^ (high >>> 13) ^ key[at]!, 0x85ebca6b);
  }
  return (high >>> 11) * 2 ** 32 + (low >>> 0) + 1;
}
