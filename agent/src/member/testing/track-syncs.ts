/** Observes fsync and fdatasync calls, which have no host interface and no other visible effect. */
import { fstatSync, statSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { onTestFinished, vi } from 'vitest';

/** Returns a function that reports whether a file or directory has been synced since this call. */
export async function trackSyncs(): Promise<(path: string) => boolean> {
  const handle = await open(import.meta.filename);
  await handle.close();
  const inodes = new Set<number>();
  for (const method of ['sync', 'datasync'] as const) {
    const spy = vi
      .spyOn(Object.getPrototypeOf(handle) as FileHandle, method)
      .mockImplementation(async function (this: FileHandle) {
        inodes.add(fstatSync(this.fd).ino);
      });
    onTestFinished(() => spy.mockRestore());
  }
  return (path) => inodes.has(statSync(path).ino);
}
