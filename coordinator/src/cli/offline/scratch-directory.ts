/** A private directory for a temporary etcd. It holds a copy of the data, so it must not outlive the command. */

import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { resolve } from 'node:path';
import { FileError, linuxFiles, minimalEnvironment } from '@etcd-agent/platform';

export interface Scratch {
  readonly directory: string;
}

/**
 * Removes $1 when stdin closes, which the kernel does even after SIGKILL. It does so twice, because a temporary etcd that
 * is being killed at the same time can still create a file.
 */
const cleanerScript = 'read -r line; rm -rf -- "$1"; sleep 1; rm -rf -- "$1"';

export async function withScratchDirectory<T>(
  parent: string,
  use: (scratch: Scratch) => Promise<T>,
): Promise<T> {
  const directory = resolve(parent, `etcd-scratch-${randomBytes(8).toString('hex')}`);
  const cleaner = spawn('/bin/sh', ['-c', cleanerScript, 'sh', directory], {
    stdio: ['pipe', 'ignore', 'ignore'],
    env: { PATH: `${minimalEnvironment.PATH}:${process.env.PATH ?? '/bin'}` },
    detached: true,
  });
  await once(cleaner, 'spawn');
  try {
    await linuxFiles.makeDirectory(directory, { mode: 0o700 }).catch((error: unknown) => {
      // The advice must name a path that exists.
      throw error instanceof FileError
        ? new FileError('write to', parent, error.code, error.code, error)
        : error;
    });
    return await use({ directory });
  } finally {
    await linuxFiles.removeTree(directory).finally(() => cleaner.kill('SIGKILL'));
  }
}
