/** Checks a database file in this process. Every start of etcd waits for it, so this module imports as little as it can. */

import type { BigIntStats } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { checkDatabase, type DatabaseVerdict, limitZeroed, type ReadAt } from '@etcd-agent/etcd';
import { databaseCheckSeconds, readChunks, withFileReader } from '@etcd-agent/platform';
import { enableOptimizer, serveJob } from '../../host/worker-process.js';

const readsPerProbe = 64;
const secondReadMs = 1_000;
/** 2 MiB, which takes a rotating disk about five seconds. */
const scatteredSectorsMax = 4_096;

export function runDatabaseWorker(): Promise<void> {
  enableOptimizer();
  return serveJob(({ path }: { path: string }) => scanDatabase(path));
}

export async function scanDatabase(path: string): Promise<DatabaseVerdict> {
  const untilMs = performance.now() + databaseCheckSeconds * 1_000;
  try {
    const status = await stat(path, { bigint: true });
    if (!status.isFile()) return { kind: 'unknown', reason: `${path} is not a regular file` };
    if (await isLocked(status)) return { kind: 'unknown', reason: `another process has ${path} open` };
    const verdict = await withFileReader(path, (readAt) =>
      checkDatabase(withReadAhead(path, withSecondRead(readAt)), {
        isLate: () => performance.now() > untilMs,
      }),
    );
    if (verdict.kind !== 'sound' || verdict.zeroed === undefined) return verdict;
    return { ...verdict, zeroed: { ...verdict.zeroed, records: limitZeroed(verdict.zeroed.records) } };
  } catch (error) {
    if (error instanceof BadBlockError) return { kind: 'damaged', reason: error.message, hasBadBlock: true };
    return { kind: 'unknown', reason: (error as Error).message };
  }
}

class BadBlockError extends Error {}

/** A single I/O error can come from a path failover, and must not get a sound member replaced. */
function withSecondRead(readAt: ReadAt): ReadAt {
  return (offset, length) =>
    readAt(offset, length).catch(async (error: NodeJS.ErrnoException) => {
      if (error.code !== 'EIO') throw error;
      await sleep(secondReadMs);
      return readAt(offset, length).catch((repeated: NodeJS.ErrnoException) => {
        throw repeated.code === 'EIO'
          ? new BadBlockError(`the disk returns EIO at byte ${offset}`)
          : repeated;
      });
    });
}

/**
 * The tree's pages are scattered, so reading them from the disk is slow. If the file is not cached, one sequential pass
 * fills the page cache, which etcd would otherwise do at its start.
 */
function withReadAhead(path: string, readAt: ReadAt): ReadAt {
  const sectorsBefore = process.resourceUsage().fsRead;
  let reads = 0;
  let isCached = false;
  return async (offset, length) => {
    reads += 1;
    if (
      !isCached &&
      reads % readsPerProbe === 0 &&
      process.resourceUsage().fsRead - sectorsBefore > scatteredSectorsMax
    ) {
      isCached = true;
      // A bad block matters only if the tree uses it.
      await readChunks(path, () => {}).catch(() => {});
    }
    return readAt(offset, length);
  };
}

/** etcd and its tools hold an exclusive `flock` on a database that they may write to. */
export async function isLocked(file: Pick<BigIntStats, 'dev' | 'ino'>): Promise<boolean> {
  return (await lockHolderPid(file)) !== undefined;
}

export async function lockHolderPid({
  dev,
  ino,
}: Pick<BigIntStats, 'dev' | 'ino'>): Promise<number | undefined> {
  const major = (dev >> 8n) & 0xfffn;
  const minor = (dev & 0xffn) | ((dev >> 12n) & 0xfff00n);
  const device = [major, minor].map((part) => part.toString(16).padStart(2, '0')).join(':');
  const locks = await readFile('/proc/locks', 'latin1').catch((error: NodeJS.ErrnoException) => {
    // macOS has no such file, and a sandbox can deny it. Any other failure could hide a running etcd.
    if (['ENOENT', 'EACCES', 'EPERM'].includes(error.code ?? '')) return '';
    throw error;
  });
  const pid = new RegExp(`WRITE +(\\S+) +${device}:${ino} `).exec(locks)?.[1];
  return pid === undefined ? undefined : Number(pid);
}
