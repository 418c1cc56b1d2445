/** Reads a file that the operator names. */

import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { formatBytes } from '@etcd-agent/protocol';
import { decodeText } from '@etcd-agent/strict-yaml';

/** Far above any key, certificate bundle or topology, and far below a snapshot that is passed by mistake. */
export const inputBytesMax = 4 * 1024 ** 2;

/** A command may read a secret several times, even if it comes from a pipe, such as that of a password manager. */
const piped = new Map<string, Buffer>();

/** @param failure receives the error code, or a clause about the size */
export async function readInputFile(
  path: string,
  failure: (why: string) => Error,
  bytesMax: number = inputBytesMax,
): Promise<Buffer> {
  const rethrow = ({ code, message }: NodeJS.ErrnoException): never => {
    throw failure(code ?? message);
  };
  const status = await stat(path).catch(rethrow);
  if (status.size > bytesMax) throw failure(tooLargeText(bytesMax));
  const bytes = piped.get(path) ?? (await buffer(createReadStream(path, { end: bytesMax })).catch(rethrow));
  if (bytes.length > bytesMax) throw failure(tooLargeText(bytesMax));
  if (status.isFIFO()) piped.set(path, bytes);
  return bytes;
}

/** Like `readInputFile`, for a text format that validates its own values. */
export async function readInputText(
  path: string,
  failure: (why: string) => Error,
  bytesMax?: number,
): Promise<string> {
  const decoded = decodeText(await readInputFile(path, failure, bytesMax), { allowsInvalidBytes: true });
  if (decoded.kind === 'problem')
    throw failure('it is binary or not UTF-8; if it is the right file, convert it to UTF-8 text');
  return decoded.text;
}

export function tooLargeText(bytesMax: number): string {
  return `it is larger than ${formatBytes(bytesMax)}, so it is probably the wrong file`;
}
