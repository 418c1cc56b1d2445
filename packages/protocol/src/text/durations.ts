/** Parses durations such as `500ms`, `10s`, `2.5s`, `1h30m` and `7d`. A separate export, because `--help` loads it. */

export const durationUnits = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const;
type Unit = keyof typeof durationUnits;

/** The range of `etcd-agent drain --for`. */
export const drainMsLimits = { min: 10_000, max: 7 * durationUnits.d } as const;

/** The accepted spellings, without flags so that a JSON schema can use the same pattern. */
export const durationPattern = /^(?:\d{1,12}(?:\.\d+)? ?(?:ms|s|m|h|d)(?: (?=\d))?)+$/;

/** Returns the duration rounded to whole milliseconds, or undefined if the text is invalid. */
export function parseDuration(text: string): number | undefined {
  if (!durationPattern.test(text)) return undefined;
  const parts = [...text.matchAll(/([\d.]+) ?(ms|s|m|h|d)/g)];
  return Math.round(
    parts.reduce((sum, [, amount, unit]) => sum + Number(amount) * durationUnits[unit as Unit], 0),
  );
}
