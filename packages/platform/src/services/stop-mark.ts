/**
 * The files that the systemd unit leaves after an operator has stopped etcd (see start-scripts.ts). Together they allow
 * one start without the agent, on exactly the WAL that etcd left.
 */
import { statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ignoreErrors } from '../errors/ignore-errors.js';
import { FileError } from '../files/file-error.js';
import type { Files } from '../files/files.js';
import { WalChecksum } from './wal-checksum.js';

const tmpfsMagic = 0x01021994;

export function stopMarkPaths(diskVerifiedFile: string) {
  return {
    /** One line: `<boot ID> <device>:<data directory inode> <SHA-1 of the newest segment> <its name> <all names>`. */
    mark: join(dirname(diskVerifiedFile), 'stop-mark'),
    /** The renamed `diskVerifiedFile`. The unit renames it back if the WAL matches the mark. */
    suspended: `${diskVerifiedFile}.stopped`,
  };
}

/** Whether a stop mark from this boot exists and the WAL segment that it describes has changed or is missing. */
export async function contradictsStopMark(
  files: Files,
  { diskVerifiedFile, walDir }: { readonly diskVerifiedFile: string; readonly walDir: string },
  bootId: string,
): Promise<boolean> {
  // An unreadable mark proves nothing, and must not skip the caller's other WAL checks.
  const { mark } = stopMarkPaths(diskVerifiedFile);
  const text = (await files.readText(mark).catch(ignoreErrors(FileError))) ?? '';
  const [boot, , sum, segment] = text.trim().split(' ');
  if (segment === undefined) return false;
  // In a container, the unit sees the container's boot ID, but the agent's sandbox shows the kernel's.
  if (boot !== bootId && !(await isOnTmpfs(mark))) return false;
  const path = join(walDir, segment);
  const status = await files.stat(path);
  if (status.kind !== 'file') return status.kind === 'missing';
  return (await new WalChecksum().upTo(files, path, status.size)) !== sum;
}

/** Such a file cannot be left from an earlier boot. */
async function isOnTmpfs(path: string): Promise<boolean> {
  const fileSystem = await statfs(path).catch(() => undefined);
  return fileSystem?.type === tmpfsMagic;
}
