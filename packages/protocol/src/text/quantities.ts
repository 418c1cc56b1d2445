/** Formats sizes and durations for agent and coordinator output. */

const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'] as const;

/** Formats a size with three significant digits: `992 B`, `20.1 KiB`, `1.00 GiB`. */
export function formatBytes(bytes: number): string {
  let value = bytes;
  let unit = 0;
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024;
    unit += 1;
  }
  return `${unit === 0 ? value : value.toPrecision(value >= 1000 ? 4 : 3)} ${units[unit]}`;
}

/**
 * Formats a duration in the most readable unit, with at most one decimal place.
 * Examples: `0.3 s`, `90 s`, `15 min`, `24 h`, `7 days`.
 */
export function formatDuration(ms: number): string {
  const [unit, unitMs] = times.find(([, each]) => ms >= 2 * each) ?? times.at(-1)!;
  return `${Math.round((ms / unitMs) * 10) / 10} ${unit}`;
}

const times = [
  ['days', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1_000],
] as const;
