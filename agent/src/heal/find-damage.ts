/**
 * Scans etcd's files for corruption when etcd keeps exiting with an unrecognized error. A file is considered corrupt
 * only if its contents are inconsistent. I/O errors, open failures and unknown formats are not treated as corruption.
 */
import { join } from 'node:path';
import { databaseDamage } from '@etcd-agent/etcd';
import { FileError } from '@etcd-agent/platform';
import type { AgentHost } from '../host/agent-host.js';
import { walTail } from './local-facts.js';

/**
 * Scan timeout, long enough to read 8 GiB from a typical disk. If the scan times out, the files are not reported as
 * corrupt.
 */
const searchMsMax = 60_000;

/** Returns a description of the damage, or undefined if none was found. */
export async function findDamage(
  { files, clock }: Pick<AgentHost, 'files' | 'clock'>,
  dataDir: string,
): Promise<string | undefined> {
  const path = join(dataDir, 'member', 'snap', 'db');
  const untilMs = clock.monotonicMs() + searchMsMax;
  try {
    const log = await damageOfLog({ files }, dataDir);
    if (log !== undefined) return log;
    const why = await databaseDamage(
      (offset, length) => files.readRange(path, offset, length),
      () => clock.monotonicMs() > untilMs,
    );
    return why === undefined ? undefined : `its database is damaged: ${why}`;
  } catch (error) {
    if (error instanceof FileError) return undefined;
    throw error;
  }
}

async function damageOfLog(host: Pick<AgentHost, 'files'>, dataDir: string): Promise<string | undefined> {
  const first = await walTail(host, dataDir);
  if (first.kind === 'position') return undefined;
  // Read the WAL again, because etcd may have restarted and written to it during the first read.
  const again = await walTail(host, dataDir);
  if (again.kind === 'empty') return first.kind === 'empty' ? 'its WAL is empty' : undefined;
  return again.kind === 'corrupt' && first.kind === 'corrupt' && again.why === first.why
    ? `its WAL is damaged: ${again.why}`
    : undefined;
}
