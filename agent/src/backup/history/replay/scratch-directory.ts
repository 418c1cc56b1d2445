import { dirname } from 'node:path';
import { linuxFiles } from '@etcd-agent/platform';

/** A missing parent is an error: its mount may have disappeared, and a copy of the database could fill the disk below. */
export async function createScratchDirectory(path: string): Promise<void> {
  await linuxFiles.makeDirectory(path, { mode: 0o700, existing: dirname(path) });
}
