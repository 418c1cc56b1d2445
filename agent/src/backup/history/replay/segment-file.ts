/** Writes the format of `readSegmentFile`, as a file that the snapshot store can hold and transfer. */

import { encodeSegment, type LogSegment, SnapshotDigest, type SnapshotDigestResult } from '@etcd-agent/etcd';
import { PartialFile } from '@etcd-agent/platform';

const lengthBytes = 4;
/** The snapshot store expects no embedded checksum in a file of whole blocks. */
const blockBytes = 512;

export async function writeSegmentFile(
  path: string,
  segments: AsyncIterable<LogSegment> | Iterable<LogSegment>,
  requireSpace: (bytes: number) => Promise<void>,
): Promise<{ path: string; digest: SnapshotDigestResult }> {
  const digest = new SnapshotDigest();
  const file = await PartialFile.begin(path, (block) => digest.update(block));
  let bytes = 0;
  for await (const segment of segments) {
    const data = encodeSegment(segment);
    await requireSpace(data.length);
    const length = Buffer.alloc(lengthBytes);
    length.writeUInt32BE(data.length);
    await file.append(length);
    await file.append(data);
    bytes += lengthBytes + data.length;
  }
  await file.append(Buffer.alloc(Math.ceil((bytes + lengthBytes) / blockBytes) * blockBytes - bytes));
  await file.sync();
  await file.close();
  return { path: file.part, digest: digest.sum() };
}
