/** Generates certificate serial numbers. */
import crypto from 'node:crypto';

/** Length of a serial number. This is the maximum allowed by RFC 5280 (4.1.2.2), and the size that cfssl uses. */
const serialBytes = 20;

/**
 * Returns a random 20-byte serial number. The top bit is cleared so that the number is positive, and the first byte is
 * never 0.
 */
export function newSerial(): Uint8Array {
  const serial = crypto.randomBytes(serialBytes);
  serial[0] = serial[0]! & 0x7f || 1;
  return serial;
}
