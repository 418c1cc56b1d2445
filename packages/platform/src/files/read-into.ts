/**
 * Fills a buffer from a file with the fewest possible thread pool calls. While etcd is busy, the agent does this a
 * dozen times per second to follow the WAL, and a FileHandle would cost more than the read itself.
 */
import * as fs from 'node:fs';
import { promisify } from 'node:util';

const open = promisify(fs.open);
const read = promisify(fs.read);
const close = promisify(fs.close);

/** Returns the filled part of `buffer`, which is shorter than the buffer only at the end of the file. */
export async function readInto(path: string, offset: number, buffer: Uint8Array): Promise<Uint8Array> {
  const descriptor = await open(path, 'r');
  try {
    let total = 0;
    while (total < buffer.length) {
      const { bytesRead } = await read(descriptor, buffer, total, buffer.length - total, offset + total);
      if (bytesRead === 0) break;
      total += bytesRead;
    }
    return buffer.subarray(0, total);
  } finally {
    await close(descriptor);
  }
}
