/**
 * Decodes a text file as UTF-8, or as UTF-16 if it starts with a UTF-16 byte order mark. UTF-16 is supported because
 * Windows editors use it for files saved as "Unicode".
 */

export type DecodeTextResult =
  | { readonly kind: 'text'; readonly text: string }
  /** Decoding failed. `line` is the line with the first invalid byte, or undefined if the whole file is affected. */
  | { readonly kind: 'problem'; readonly line: number | undefined; readonly message: string };

export function decodeText(bytes: Uint8Array): DecodeTextResult {
  const [first, second] = bytes;
  if (first === 0xff && second === 0xfe) return decodedAs('utf-16le', bytes);
  if (first === 0xfe && second === 0xff) return decodedAs('utf-16be', bytes);
  if (bytes.includes(0))
    return { kind: 'problem', line: undefined, message: 'is not UTF-8 text: save it as UTF-8' };
  return decodedAs('utf-8', bytes);
}

/** Converts line ends to LF. A lone CR is a valid YAML line break, but the parser does not recognize it. */
export function normalizeLineEndings(text: string): string {
  return text.replace(/\r\n?/g, '\n');
}

function decodedAs(encoding: string, bytes: Uint8Array): DecodeTextResult {
  try {
    return { kind: 'text', text: new TextDecoder(encoding, { fatal: true }).decode(bytes) };
  } catch {
    // To locate the first invalid byte, decode again in non-fatal mode and search for the replacement character
    // (U+FFFD).
    const before = new TextDecoder(encoding).decode(bytes).split('\ufffd', 1)[0]!;
    const name = encoding === 'utf-8' ? 'UTF-8' : 'UTF-16';
    return {
      kind: 'problem',
      line: normalizeLineEndings(before).split('\n').length,
      message: `contains invalid ${name}: save the file as UTF-8`,
    };
  }
}
