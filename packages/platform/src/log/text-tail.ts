/** Extracts the tail of a log, up to a byte limit, for display or searching. */

/** Decodes the last `bytesMax` bytes. Drops a leading partial character so that the UTF-8 result stays within the limit. */
export function textTail(bytes: Uint8Array, bytesMax: number): string {
  // Decode before truncating. Invalid bytes expand to multibyte replacement characters, which could push the result
  // over the limit.
  const valid = Buffer.from(Buffer.from(bytes).toString('utf8'), 'utf8');
  let from = Math.max(valid.length - bytesMax, 0);
  while (from > 0 && from < valid.length && isContinuation(valid[from])) {
    from += 1;
  }
  return valid.toString('utf8', from);
}

function isContinuation(byte: number | undefined): boolean {
  return byte !== undefined && (byte & 0xc0) === 0x80;
}
