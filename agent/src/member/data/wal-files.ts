import { join } from 'node:path';
import { isWalSegment, type WalFiles } from '@etcd-agent/etcd';
import { type Files, linuxFiles } from '@etcd-agent/platform';

/** Gives a worker process access to the WAL in a directory. */
export function walFiles(walDir: string, files: Files = linuxFiles): WalFiles {
  return {
    segments: async () => (await files.list(walDir)).filter(isWalSegment).sort(),
    read: (segment, offset, bytes) => files.readRange(join(walDir, segment), offset, bytes),
  };
}
