/** Runs `checkDatabase` on a member's database. A large file is read by a worker, which the systemd unit also runs. */

import { stat } from 'node:fs/promises';
import type { DatabaseVerdict } from '@etcd-agent/etcd';
import { databaseCheckKillSeconds, describeProgramResult, readChunks } from '@etcd-agent/platform';
import { zeroedRecordSchema } from '@etcd-agent/protocol';
import * as z from 'zod';
import { runInWorker } from '../../host/worker-process.js';
import { scanDatabase } from './scan-database.js';

/** Up to this size, the check takes less time than starting a worker. */
const inProcessBytesMax = 4 * 1024 ** 2;

export const databaseVerdictSchema: z.ZodType<DatabaseVerdict> = z.union([
  z.object({
    kind: z.literal('sound'),
    warnings: z.array(z.string()),
    zeroed: z.object({ count: z.int(), records: z.array(zeroedRecordSchema) }).exactOptional(),
  }),
  z.object({
    kind: z.enum(['damaged', 'unknown']),
    reason: z.string(),
    hasBadBlock: z.literal(true).exactOptional(),
  }),
]);

/** Never rejects: any failure other than a repeated I/O error results in `unknown`. */
export async function checkDatabaseFile(path: string): Promise<DatabaseVerdict> {
  const status = await stat(path).catch(() => undefined);
  if (status?.isFile() !== true) return scanDatabase(path);
  if (status.size <= inProcessBytesMax) {
    // The scan's reads are synchronous, so they must not wait for the disk.
    await readChunks(path, () => {}).catch(() => {});
    return scanDatabase(path);
  }
  return runInWorker(
    'database',
    { path },
    {
      resultSchema: databaseVerdictSchema,
      timeoutMs: databaseCheckKillSeconds * 1_000,
      signal: new AbortController().signal,
      onNoResult: (exit) => ({ kind: 'unknown', reason: describeProgramResult('the check', exit) }),
    },
  );
}
