export function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

export function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}

export interface IntervalEstimate {
  readonly value: number;
  /** The bounds of the 95% confidence interval. */
  readonly low: number;
  readonly high: number;
}

/** Returns the geometric mean of paired ratios. The interval assumes about 30 pairs or more. */
export function meanRatio(ratios: readonly number[]): IntervalEstimate {
  const logs = ratios.map(Math.log);
  const centre = mean(logs);
  const margin = 2 * Math.sqrt(mean(logs.map((log) => (log - centre) ** 2)) / (logs.length - 1));
  return { value: Math.exp(centre), low: Math.exp(centre - margin), high: Math.exp(centre + margin) };
}
