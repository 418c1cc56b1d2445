/** Tells a hole in a WAL from a torn write. etcd treats both as the end of the log, and erases the records that follow. */

import type { WalFiles } from '../disk/wal-entries.js';
import { walRecordType } from '../disk/wal-record.js';
import { WalScanner } from './wal-scanner.js';

/**
 * Whether the newest file is damaged in a part that etcd had synced. etcd writes entries and then its hard state, and syncs
 * them before it writes again. A record after such a pair therefore proves a sync. etcd must not be writing to the file.
 */
export async function hasWalHole(files: WalFiles): Promise<boolean> {
  const file = (await files.segments()).at(-1);
  if (file === undefined) return false;
  let offset = 0;
  let last: 'sound' | 'damage' | 'entry' | 'state' = 'sound';
  for await (const records of new WalScanner(files, file).read())
    for (const { type, start, end } of records) {
      if (last === 'state') return true;
      if (last === 'sound' && start.offset > offset) last = 'damage';
      if (last === 'damage' && type === walRecordType.entry) last = 'entry';
      if (last === 'entry' && type === walRecordType.state) last = 'state';
      offset = end;
    }
  return false;
}
