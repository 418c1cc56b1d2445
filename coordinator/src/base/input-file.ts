/** Lets a command read a secret several times even if it comes from a pipe, such as that of a password manager. */
import { stat } from 'node:fs/promises';

const piped = new Map<string, Buffer>();

/** Calls `read`, unless `path` is a pipe that this process has already drained. */
export async function readPipeOnce(path: string, read: () => Promise<Buffer>): Promise<Buffer> {
  const bytes = piped.get(path) ?? (await read());
  if ((await stat(path)).isFIFO()) piped.set(path, bytes);
  return bytes;
}
