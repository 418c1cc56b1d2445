import type { TimelineEntry } from '@etcd-agent/coordinator';

/**
 * Agents record each step twice: as decided, with its reason, and as done, with only its name. This merges such pairs,
 * which halves the length of a repair without losing any text. `entries` are newest first.
 */
export function mergedSteps(entries: readonly TimelineEntry[]): TimelineEntry[] {
  const merged: TimelineEntry[] = [];
  const nextOnNode = new Map<string, number>();
  for (const entry of entries) {
    const key = `${entry.source} ${entry.nodes.join()}`;
    const index = nextOnNode.get(key) ?? -1;
    const next = merged[index];
    const isCompleted =
      entry.kind === 'decided' &&
      next?.kind === 'done' &&
      next.title === entry.title &&
      entry.text.startsWith(`${next.text}:`);
    if (isCompleted) merged[index] = { ...next, text: entry.text };
    else nextOnNode.set(key, merged.push(entry) - 1);
  }
  return merged;
}
