/**
 * The files that the systemd unit leaves after an operator has stopped etcd (see etcd-unit.sh). Together they allow
 * one start without the agent, on exactly the WAL that etcd left.
 */
import { createHash } from 'node:crypto';
import { statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ignoreErrors } from '../errors/ignore-errors.js';
import { FileError } from '../files/file-error.js';
import type { Files } from '../files/files.js';
import { WalChecksum } from './wal-checksum.js';
import { walSegments } from './wal-mark.js';

const chunkBytes = 1024 * 1024;
const tmpfsMagic = 0x01021994;

export function stopMarkPaths(diskVerifiedFile: string) {
  return {
    /**
     * The first line is `<boot ID> <device>:<data directory inode> <SHA-1 of the newest segment> <its name> <all names>`.
     * The second has the count and SHA-1 of that segment's nonzero bytes, which exclude its preallocated space.
     */
    mark: join(dirname(diskVerifiedFile), 'stop-mark'),
    /** The renamed `diskVerifiedFile`. The unit renames it back if the WAL matches the mark. */
    suspended: `${diskVerifiedFile}.stopped`,
  };
}

/** Whether a stop mark from this boot exists and the WAL segment that it describes has lost data or disappeared. */
export async function contradictsStopMark(
  files: Files,
  { diskVerifiedFile, walDir }: { readonly diskVerifiedFile: string; readonly walDir: string },
  bootId: string,
  checksum: WalChecksum = new WalChecksum(),
): Promise<boolean> {
  const { boot, sum, segment, written } = await readStopMark(files, diskVerifiedFile);
  if (segment === undefined) return false;
  // In a container, the unit sees the container's boot ID, but the agent's sandbox shows the kernel's.
  if (boot !== bootId && !(await isOnTmpfs(stopMarkPaths(diskVerifiedFile).mark))) return false;
  const path = join(walDir, segment);
  const status = await files.stat(path);
  if (status.kind !== 'file') return status.kind === 'missing' && !(await isPurged(files, walDir, segment));
  if ((await checksum.upTo(files, path, status.size)) === sum) return false;
  // An etcd that an operator ran outside the unit has only appended to the segment.
  const [count, writtenSum] = written.split(' ');
  return !(Number(count) > 0) || (await nonzeroChecksum(files, path, Number(count))) !== writtenSum;
}

/** An etcd that an operator ran outside the unit may have written so much that it deleted the segment. */
async function isPurged(files: Files, walDir: string, segment: string): Promise<boolean> {
  const [oldest] = (await walSegments(files, walDir).catch(ignoreErrors(FileError))) ?? [];
  return oldest !== undefined && segment < oldest;
}

/** An unreadable mark has no `segment`. It proves nothing, and must not skip the caller's other WAL checks. */
export async function readStopMark(
  files: Files,
  diskVerifiedFile: string,
): Promise<Record<'boot' | 'sum' | 'segment', string | undefined> & { written: string }> {
  const { mark } = stopMarkPaths(diskVerifiedFile);
  const text = (await files.readText(mark).catch(ignoreErrors(FileError))) ?? '';
  const [exact = '', written = ''] = text.split('\n');
  const [boot, , sum, segment] = exact.split(' ');
  return { boot, sum, segment, written };
}

/** Returns the SHA-1 of the first `count` nonzero bytes. */
async function nonzeroChecksum(files: Files, path: string, count: number): Promise<string> {
  const hash = createHash('sha1');
  let remaining = count;
  for (let offset = 0; remaining > 0; offset += chunkBytes) {
    const chunk = await files.readRange(path, offset, chunkBytes);
    if (chunk.length === 0) break;
    const nonzero = Buffer.from(chunk).toString('latin1').replace(/\0+/g, '').slice(0, remaining);
    hash.update(nonzero, 'latin1');
    remaining -= nonzero.length;
  }
  return hash.digest('hex');
}

/** Such a file cannot be left from an earlier boot. */
async function isOnTmpfs(path: string): Promise<boolean> {
  const fileSystem = await statfs(path).catch(() => undefined);
  return fileSystem?.type === tmpfsMagic;
}
