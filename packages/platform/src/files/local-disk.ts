/** Distinguishes a local disk from storage that may hang, or lack file owners and locks. */
import { statfs } from 'node:fs/promises';
import { asFileError } from './file-error.js';
import { gatedCall } from './gate/file-gate.js';
import { nearestExistingPath } from './path-status.js';

/** The magic numbers of statfs(2). */
const localTypes = {
  ext: 0xef53,
  xfs: 0x58465342,
  btrfs: 0x9123683e,
  zfs: 0x2fc12fc1,
  f2fs: 0xf2f52010,
  bcachefs: 0xca451a4e,
  jfs: 0x3153464a,
  reiserfs: 0x52654973,
  tmpfs: 0x01021994,
  overlay: 0x794c7630,
};

/** If the path does not exist yet, uses its nearest existing ancestor. */
export function isOnLocalDisk(path: string): Promise<boolean> {
  return gatedCall(path, () =>
    asFileError('access', path, async () => {
      const { type } = await statfs(await nearestExistingPath(path));
      return Object.values(localTypes).includes(type);
    }),
  );
}
