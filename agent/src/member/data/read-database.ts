/**
 * Reads etcd's backend database file. This is safe while etcd is running, because any read that overlaps a commit is
 * retried.
 */
import { join } from 'node:path';
import { type BackendSummary, BoltError, readBackend } from '@etcd-agent/etcd';
import type { AgentHost } from '../../host/agent-host.js';

/**
 * Maximum numbers of read attempts. A read takes about 1 ms, and etcd commits every 100 ms. On an overloaded host, a
 * read can take longer than that, so a caller that will not poll again needs many more attempts.
 */
export const databaseReadAttempts = { polled: 5, once: 60 } as const;
const retryMs = 30;

export function databasePath(dataDir: string): string {
  return join(dataDir, 'member', 'snap', 'db');
}

/**
 * Reads the etcd database. Throws {@link BoltError} if the database is corrupt or if etcd modifies it during every read
 * attempt. Throws FileError if the file cannot be read.
 */
export async function readDatabase(
  { files, clock }: Pick<AgentHost, 'files' | 'clock'>,
  dataDir: string,
  triesMax: number = databaseReadAttempts.polled,
): Promise<BackendSummary> {
  const path = databasePath(dataDir);
  for (let tries = 1; ; tries += 1) {
    try {
      return await readBackend((offset, length) => files.readRange(path, offset, length));
    } catch (error) {
      if (!(error instanceof BoltError) || tries === triesMax) throw error;
      await clock.sleep(retryMs);
    }
  }
}
