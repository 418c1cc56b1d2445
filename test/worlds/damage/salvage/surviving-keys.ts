/** Finds the keys that a perfect salvage could return, by searching the damaged files for their bytes. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { encodeMessage } from '@etcd-agent/etcd';
import { walFiles } from './aged-member.js';
import type { ServedState } from './served-state.js';

const unusedSpace = Buffer.alloc(64 * 1024);

/** A database has the key's last record, even in a page without a header, or else only a WAL has its put. */
export type SurvivingKeys = ReadonlyMap<string, 'database' | 'wal'>;

export function survivingKeys(dataDirs: readonly string[], { keys }: ServedState): SurvivingKeys {
  const databases = dataDirs.map((dataDir) => readFileSync(join(dataDir, 'member/snap/db')));
  const wals = dataDirs.flatMap(walFiles).map((path) => {
    const wal = readFileSync(path);
    return wal.subarray(0, wal.indexOf(unusedSpace));
  });
  const surviving = new Map<string, 'database' | 'wal'>();
  for (const served of keys.values()) {
    const key = Buffer.from(served.key, 'base64');
    const value = Buffer.from(served.value ?? '', 'base64');
    const numbers = [served.create_revision, served.mod_revision, served.version].map(BigInt);
    const record = Buffer.from(encodeMessage(key, ...numbers, value));
    const put = Buffer.from(encodeMessage(key, value));
    if (databases.some((file) => file.includes(record))) surviving.set(served.key, 'database');
    else if (wals.some((file) => file.includes(put))) surviving.set(served.key, 'wal');
  }
  return surviving;
}
