/**
 * Converts etcd keys to text that is safe to print. Unprintable bytes are escaped as `\xNN` and backslashes as `\\`. The
 * encoding is unambiguous, so a printed key can be passed to a command.
 */

/** Control and format characters (such as bidi marks and joiners), line separators, and unassigned code points. */
const unreadable = /[\p{C}\p{Zl}\p{Zp}]/u;

export function formatKey(key: Uint8Array): string {
  const text = decodeUtf8(key);
  if (text === undefined) return [...key].map(byteText).join('');
  return [...text].map((letter) => (unreadable.test(letter) ? bytesText(letter) : escaped(letter))).join('');
}

/** Decodes `bytes` as UTF-8. Returns undefined if the encoding is invalid. */
export function decodeUtf8(bytes: Uint8Array): string | undefined {
  try {
    return decoder.decode(bytes);
  } catch {
    return undefined;
  }
}

/** Returns a string that compares bytewise, for use as a map key. */
export function decodeLatin1({ buffer, byteOffset, length }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, length).toString('latin1');
}

// Without `ignoreBOM`, the decoder would strip a leading byte order mark from the key.
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

function byteText(byte: number): string {
  return byte >= 0x20 && byte < 0x7f
    ? escaped(String.fromCharCode(byte))
    : `\\x${byte.toString(16).padStart(2, '0')}`;
}

function bytesText(letter: string): string {
  return [...Buffer.from(letter)].map((byte) => `\\x${byte.toString(16).padStart(2, '0')}`).join('');
}

function escaped(letter: string): string {
  return letter === '\\' ? '\\\\' : letter;
}
