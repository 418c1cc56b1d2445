/**
 * Measures fsync latency, the disk property that matters most to etcd. The test file is unlinked only after the
 * measurement, because some file systems skip the journal for unlinked files, which would skew the result.
 */
import { open, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import type { FsyncLatency } from './files.js';
import { removeStaleTemporaries, temporaryPath } from './temporary-file.js';

const roundsMax = 15;
/**
 * Time limit for the fsync latency test. Only a slow disk hits this limit, and a few samples are enough to show that it
 * is slow.
 */
const budgetMs = 300;
/** Size of each test write: the approximate size of a small WAL entry, rounded up to one disk block. */
const blockBytes = 4096;

/**
 * Measures fsync latency with small writes to a temporary file, which is always removed afterward. `directory` must
 * exist. System errors are not wrapped in a FileError.
 */
export async function measureFsync(directory: string): Promise<FsyncLatency> {
  const target = join(directory, 'fsync-latency');
  await removeStaleTemporaries(target);
  const path = temporaryPath(target);
  const handle = await open(path, 'wx', 0o600);
  try {
    const block = Buffer.alloc(blockBytes, 0x61);
    const samplesMs: number[] = [];
    const startedMs = performance.now();
    while (samplesMs.length < roundsMax && performance.now() - startedMs < budgetMs) {
      const beforeMs = performance.now();
      await handle.write(block);
      await handle.datasync();
      samplesMs.push(performance.now() - beforeMs);
    }
    return summarise(samplesMs);
  } finally {
    await handle.close();
    await unlink(path);
  }
}

function summarise(samplesMs: number[]): FsyncLatency {
  const sorted = [...samplesMs].sort((a, b) => a - b);
  const medianMs = sorted[Math.floor(sorted.length / 2)] ?? 0;
  return { medianMs, maxMs: sorted.at(-1) ?? 0, rounds: sorted.length };
}
