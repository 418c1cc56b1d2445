/** The words for a drain that blocks other work. */
import { formatDuration } from './quantities.js';

export function drainText({
  node,
  remainingMs,
}: {
  readonly node: string;
  readonly remainingMs: number;
}): string {
  const unitMs = remainingMs > 60_000 ? 60_000 : 1_000;
  return `${node} is drained for up to ${formatDuration(Math.ceil(remainingMs / unitMs) * unitMs)} more`;
}
