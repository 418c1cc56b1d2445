/**
 * Decodes a file as UTF-8, or as UTF-16 if it starts with a UTF-16 byte order mark (the "Unicode" option in Windows
 * editors).
 */

export type Decoded =
  | { readonly kind: 'text'; readonly text: string }
  /** Decoding failed. `line` is the line with the first invalid byte, or undefined if the whole file is affected. */
  | { readonly kind: 'problem'; readonly line: number | undefined; readonly message: string };

export function decodeText(bytes: Uint8Array): Decoded {
  const [first, second] = bytes;
  if (first === 0xff && second === 0xfe) return decodedAs('utf-16le', bytes);
  if (first === 0xfe && second === 0xff) return decodedAs('utf-16be', bytes);
  if (bytes.includes(0))
    return { kind: 'problem', line: undefined, message: 'is not UTF-8 text: save it as UTF-8' };
  return decodedAs('utf-8', bytes);
}

function decodedAs(encoding: string, bytes: Uint8Array): Decoded {
  try {
    return { kind: 'text', text: new TextDecoder(encoding, { fatal: true }).decode(bytes) };
  } catch {
    // Find the first invalid byte by decoding again in non-fatal mode, which replaces it with U+FFFD.
    const before = new TextDecoder(encoding).decode(bytes).split('\ufffd', 1)[0]!;
    const name = encoding === 'utf-8' ? 'UTF-8' : 'UTF-16';
    return {
      kind: 'problem',
      line: before.split('\n').length,
      message: `contains invalid ${name}: save the file as UTF-8`,
    };
  }
}
