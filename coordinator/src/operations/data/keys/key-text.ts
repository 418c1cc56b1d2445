/** Parses the escaped keys that `formatKey` prints. */
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';

export { decodeUtf8, formatKey } from '@etcd-agent/etcd';

/** Parses an escaped key. Throws Failure for any escape other than `\xNN` or `\\`. */
export function parseEscapedKey(text: string): Uint8Array {
  const parts = text.match(/\\x[0-9a-fA-F]{2}|\\\\|[^\\]+|\\/g) ?? [];
  return Buffer.concat(
    parts.map((part) => {
      if (part === '\\') throw strayBackslash(text);
      if (part === '\\\\') return Buffer.from('\\');
      return part.startsWith('\\x') ? Buffer.from(part.slice(2), 'hex') : Buffer.from(part);
    }),
  );
}

function strayBackslash(text: string): Failure {
  return new Failure({
    exit: 'usage',
    what: `${text} has an invalid escape: a literal backslash must be doubled`,
    cause: 'bytes must be escaped as \\xNN and a literal backslash as \\\\, as in the output of data list',
    next: `enter the key exactly as printed by ${coordinator()} data list --keys`,
  });
}
