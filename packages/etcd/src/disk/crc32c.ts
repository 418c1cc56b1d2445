/**
 * Implements CRC-32C (Castagnoli), which etcd's WAL uses but Node.js does not provide. The WAL is verified before every
 * etcd start, so checking a 64 MiB segment must take well under a second. To achieve that, the code processes eight
 * bytes at a time.
 */

/** Computes the CRC-32C of `bytes`. `seed` is the checksum of the preceding bytes, or 0 for the first chunk. */
export function crc32c(bytes: Uint8Array, seed: number): number {
  // In a bundle, the module's constant becomes a variable, which V8 would load and check at each use.
  const tables = lookupTables;
  let crc = ~seed;
  let at = 0;
  // A view costs more than it saves for a short record.
  if (bytes.length >= 64) {
    const words = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    for (const end = bytes.length - 7; at < end; at += 8) {
      const low = crc ^ words.getInt32(at, true);
      const high = words.getInt32(at + 4, true);
      crc =
        tables[0x700 | (low & 0xff)]! ^
        tables[0x600 | ((low >> 8) & 0xff)]! ^
        tables[0x500 | ((low >> 16) & 0xff)]! ^
        tables[0x400 | ((low >> 24) & 0xff)]! ^
        tables[0x300 | (high & 0xff)]! ^
        tables[0x200 | ((high >> 8) & 0xff)]! ^
        tables[0x100 | ((high >> 16) & 0xff)]! ^
        tables[(high >> 24) & 0xff]!;
    }
  }
  for (; at < bytes.length; at++) crc = (crc >>> 8) ^ tables[(crc ^ bytes[at]!) & 0xff]!;
  return ~crc >>> 0;
}

/**
 * Lookup tables for the slicing-by-8 algorithm: eight tables of 256 entries in one array. Table n holds the CRC of each
 * byte value followed by n zero bytes.
 */
const lookupTables = makeTables();

function makeTables(): Int32Array {
  const result = new Int32Array(8 * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1;
    result[byte] = crc;
  }
  for (let at = 256; at < result.length; at++) {
    const shorter = result[at - 256]!;
    result[at] = (shorter >>> 8) ^ result[shorter & 0xff]!;
  }
  return result;
}
