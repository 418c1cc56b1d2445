/** Recognizes a compressed or encrypted snapshot, which would otherwise be reported as corrupt. */

import { linuxFiles } from '@etcd-agent/platform';
import { shellQuote } from '../../base/advice/shell-quote.js';
import { Failure } from '../../base/failure.js';
import { statIfExists } from '../../operations/backup/snapshots/stat-if-exists.js';

const formats = [
  { magic: 'PK\x03\x04', name: 'a zip archive', command: 'unzip -p' },
  { magic: '\x1f\x8b', name: 'compressed with gzip', command: 'gzip -dc' },
  { magic: '\x28\xb5\x2f\xfd', name: 'compressed with zstd', command: 'zstd -dc' },
  { magic: 'age-encryption.org/', name: 'encrypted with age', command: 'age -d -i KEY_FILE' },
];
const headBytes = 32;

/** Ignores a path that is not a file. */
export async function refusePackedFile(path: string): Promise<void> {
  if ((await statIfExists(path))?.isFile() !== true) return;
  const head = Buffer.from(await linuxFiles.readRange(path, 0, headBytes)).toString('latin1');
  const format = formats.find(({ magic }) => head.startsWith(magic));
  if (format === undefined) return;
  throw new Failure({
    exit: 'usage',
    what: `${path} is ${format.name}`,
    next: `(umask 077; set -C; ${format.command} ${shellQuote(path)} > unpacked.db)   # then use unpacked.db instead`,
  });
}
