/** Keeps values in an unnamed file, so that they take no memory and outlast a compaction during the prompt. */

import { readSync, writeFileSync } from 'node:fs';
import { createUnnamedFile } from '@etcd-agent/platform';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { Failure } from '../../../base/failure.js';

const pendingBytesMax = 256 * 1024;

export interface ValueSpool {
  /** Returns the value's offset. */
  store(value: Uint8Array): number;
  load(offset: number, bytes: number): Uint8Array;
}

export async function withValueSpool<T>(
  directory: string,
  use: (spool: ValueSpool) => Promise<T>,
): Promise<T> {
  const file = await createUnnamedFile(directory);
  const pending: Uint8Array[] = [];
  let written = 0;
  let end = 0;
  const flush = (): void => {
    try {
      writeFileSync(file.fd, Buffer.concat(pending.splice(0)));
      written = end;
    } catch (cause) {
      const what = `cannot write to ${directory}: ${(cause as Error).message}`;
      throw new Failure(
        { exit: 'failed', what, ...refusalAdvice.localDiskFull({ path: directory }) },
        { cause },
      );
    }
  };
  try {
    return await use({
      store(value) {
        // Copying releases the page that the value came from.
        pending.push(Buffer.from(value));
        end += value.length;
        if (end - written > pendingBytesMax) flush();
        return end - value.length;
      },
      load(offset, bytes) {
        if (written < end) flush();
        const value = Buffer.allocUnsafe(bytes);
        if (readSync(file.fd, value, 0, bytes, offset) === bytes) return value;
        throw new Error(`a temporary file in ${directory} is truncated`);
      },
    });
  } finally {
    await file.close();
  }
}
