/** Decodes the text files that operators write: as UTF-8, or as the UTF-16 that Windows editors save as "Unicode". */
import { isUtf8 } from 'node:buffer';
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';

export type DecodeTextResult =
  | { readonly kind: 'text'; readonly text: string }
  /** Decoding failed. `line` is the line with the first invalid byte, or undefined if the whole file is affected. */
  | { readonly kind: 'problem'; readonly line: number | undefined; readonly message: string };

/** `allowsInvalidBytes` is for a format that validates its values, so that a comment in another encoding does no harm. */
export function decodeText(bytes: Uint8Array, { allowsInvalidBytes = false } = {}): DecodeTextResult {
  // This is "decode" of the WHATWG Encoding Standard. It honors a byte order mark, and turns invalid bytes into U+FFFD.
  const text = legacyHookDecode(bytes);
  if (text.includes('\0'))
    return { kind: 'problem', line: undefined, message: 'is not UTF-8 text: save it as UTF-8' };
  const invalidAt = text.indexOf('\ufffd');
  // A valid file may contain that character too.
  if (invalidAt === -1 || allowsInvalidBytes || isUtf8(bytes)) return { kind: 'text', text };
  return {
    kind: 'problem',
    line: normalizeLineEndings(text.slice(0, invalidAt)).split('\n').length,
    message: 'contains invalid UTF-8: save the file as UTF-8',
  };
}

/** Converts line ends to LF. A lone CR is a valid YAML line break, but the parser does not recognize it. */
export function normalizeLineEndings(text: string): string {
  return text.replace(/\r\n?/g, '\n');
}
