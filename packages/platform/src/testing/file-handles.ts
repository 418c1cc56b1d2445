/** Lets a test observe syncs and inject disk errors, for which the file layer has no interface. */
import { readlinkSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { relative } from 'node:path';
import { onTestFinished, vi } from 'vitest';

/** Returns the object to spy on. The spies are restored when the test finishes. */
export async function fileHandlePrototype(): Promise<FileHandle> {
  const handle = await open(import.meta.dirname);
  await handle.close();
  onTestFinished(() => void vi.restoreAllMocks());
  return Object.getPrototypeOf(handle);
}

/** Returns a list that receives each synced path, relative to `directory`, followed by the result of `describe`. */
export async function recordSyncs(directory: string, describe = () => ''): Promise<string[]> {
  const prototype = await fileHandlePrototype();
  const synced: string[] = [];
  for (const method of ['sync', 'datasync'] as const)
    vi.spyOn(prototype, method).mockImplementation(async function (this: FileHandle) {
      synced.push(`${relative(directory, readlinkSync(`/proc/self/fd/${this.fd}`)) || '.'}${describe()}`);
    });
  return synced;
}
