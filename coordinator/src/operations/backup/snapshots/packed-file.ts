/** Recognizes a compressed, archived or encrypted snapshot, which would otherwise be reported as corrupt. */

import { buffer } from 'node:stream/consumers';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { Failure } from '../../../base/failure.js';
import { localDisk } from '../../../base/local-disk.js';

interface PackedFormat {
  readonly magic: string;
  readonly offset?: number;
  readonly name: string;
  /** Writes the contents to standard output. */
  readonly command: string;
}

const formats: readonly PackedFormat[] = [
  { magic: 'PK\x03\x04', name: 'a zip archive', command: 'unzip -p' },
  { magic: 'ustar', offset: 257, name: 'a tar archive', command: 'tar -xOf' },
  { magic: '\x1f\x8b', name: 'compressed with gzip', command: 'gzip -dc' },
  { magic: '\x28\xb5\x2f\xfd', name: 'compressed with zstd', command: 'zstd -dc' },
  { magic: '\xfd7zXZ\x00', name: 'compressed with xz', command: 'xz -dc' },
  { magic: 'BZh', name: 'compressed with bzip2', command: 'bzip2 -dc' },
  { magic: '\x04\x22\x4d\x18', name: 'compressed with lz4', command: 'lz4 -dc' },
  { magic: 'age-encryption.org/', name: 'encrypted with age', command: 'age -d -i KEY_FILE' },
];
const headBytes = 512;

export class PackedFileFailure extends Failure {}

/** Ignores a path that cannot be read, which the caller reports. */
export async function refusePackedFile(path: string): Promise<void> {
  const status = await localDisk.stat(path).catch(() => undefined);
  if (status?.isFile() !== true) return;
  const head = await buffer(localDisk.createReadStream(path, { end: headBytes - 1 })).catch(() => undefined);
  const format = formats.find(({ magic, offset }) => head?.toString('latin1').startsWith(magic, offset));
  if (format === undefined) return;
  // A compressed archive takes two steps, and the second must not overwrite its input.
  const output = path.endsWith('unpacked.db') ? 'extracted.db' : 'unpacked.db';
  throw new PackedFileFailure({
    exit: 'usage',
    what: `${path} is ${format.name}`,
    next: `(umask 077; set -C; ${format.command} ${shellQuote(path)} > ${output})   # then use ${output} instead`,
  });
}
