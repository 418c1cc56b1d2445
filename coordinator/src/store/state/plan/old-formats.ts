/**
 * Reads the parts of a state directory that only earlier formats wrote; see docs/dev/formats.md. Nothing is converted on
 * disk, because that would change `stateDigest`, and directories that share a state would diverge.
 */
import type { RotationRecord } from '../records.js';

/** Format 2 recorded progress flags instead of `stage`. */
export function oldFormatRotationStage({
  stolen,
  exchanged,
  finishing,
}: RotationRecord): NonNullable<RotationRecord['stage']> {
  if (finishing) return 'finishing';
  if (exchanged) return 'overlapping';
  return stolen ? 'dropping' : 'issuing';
}

/** In format 2, an interrupted rotation leaves the key that matches `BASE.pem` in a second file. */
export function oldFormatNextKeyFile(base: string): string {
  return `${base}-next-key.pem`;
}
