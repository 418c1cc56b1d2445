/**
 * Bounds how late a time in the bucket may have resolved. The uploading host dates the log, and a clock that is behind
 * looks the same as a slow upload. Only the bucket's own timestamps prove that a write preceded a time.
 */

/** A snapshot or segment, dated `atMs` by its host and `uploadedMs` by the bucket. */
export interface UploadTiming {
  readonly revision: number;
  readonly atMs: number;
  readonly uploadedMs: number;
}

export interface RecoveryPointLateness {
  readonly lateMsMax: number;
  /** The newest revision that the bucket had received by the requested time. */
  readonly safeRevision: number | undefined;
}

/** The bucket rounds its times down to the second. */
const roundingMs = 1_000;

/**
 * Returns undefined if the resolved state certainly existed at `requestedMs`.
 * @param uploads the base and its segments, up to the one that has the last replayed entry
 * @param resolvedMs a time at which the state existed, by the host's clock
 */
export function recoveryPointLateness(
  uploads: readonly UploadTiming[],
  resolvedMs: number,
  requestedMs: number,
): RecoveryPointLateness | undefined {
  const receivedMs = ({ uploadedMs }: UploadTiming) => uploadedMs + roundingMs;
  const last = uploads.at(-1)!;
  const lateMsMax = receivedMs(last) - Math.max(0, last.atMs - resolvedMs) - requestedMs;
  if (lateMsMax <= 0) return undefined;
  const safe = uploads.findLast((each) => each.revision > 0 && receivedMs(each) <= requestedMs);
  return { lateMsMax, safeRevision: safe?.revision };
}
