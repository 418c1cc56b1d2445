/**
 * Generates temporary file names and cleans up stale temporary files. Each name includes the writer's PID, so the next
 * writer can find and remove files left by a killed process. Other programs' files do not match the naming pattern and
 * are never removed.
 */
import { randomBytes } from 'node:crypto';
import { readdir, stat, unlink } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';

const suffix = '.etcd-agent-tmp';

/**
 * Minimum age of a temporary file before it is cleaned up. Newer files are kept even if the writer's PID is not found,
 * because the writer may be running in another PID namespace.
 */
const staleAgeMs = 60_000;

/** Returns a unique temporary path in the same directory as `path`. */
export function temporaryPath(path: string): string {
  return join(dirname(path), `.${basename(path)}.${process.pid}.${randomBytes(6).toString('hex')}${suffix}`);
}

/**
 * Removes stale temporary files left by earlier writes to `path`. Errors are ignored because leftover files are
 * harmless.
 */
export async function removeStaleTemporaries(path: string): Promise<void> {
  const directory = dirname(path);
  const prefix = `.${basename(path)}.`;
  const names = await readdir(directory).catch(() => []);
  for (const name of names) {
    if (!name.startsWith(prefix) || !name.endsWith(suffix)) {
      continue;
    }
    const [pid, random, ...rest] = name.slice(prefix.length, -suffix.length).split('.');
    if (rest.length > 0 || !/^\d+$/.test(pid ?? '') || !/^[0-9a-f]{12}$/.test(random ?? '')) {
      continue;
    }
    const candidate = join(directory, name);
    if (!isAlive(Number(pid)) && (await ageMs(candidate)) > staleAgeMs) {
      await unlink(candidate).catch(() => undefined);
    }
  }
}

/** Whether any process has this PID. */
export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

async function ageMs(path: string): Promise<number> {
  const status = await stat(path).catch(() => undefined);
  return status === undefined ? 0 : Date.now() - status.mtimeMs;
}
