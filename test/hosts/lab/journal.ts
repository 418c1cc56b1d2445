/** Reads a host's journal. The hosts share this machine's clock. */
import type { LabHost } from './host.js';

/** etcd logs slow requests and elections while other jobs use the CPU. */
const loadSymptoms = /^etcd\[.*(took too long|request stats|slow fdatasync|"msg":"trace\[|"logger":"raft")/;

/** Returns the lines of all programs since `sinceMs`, each as `PROGRAM[PID]: MESSAGE`. */
export async function journalSince(host: LabHost, sinceMs: number): Promise<string[]> {
  const text = await host.must(
    'journalctl',
    '-q',
    '--no-hostname',
    '-o',
    'short-unix',
    `--since=@${sinceMs / 1000}`,
  );
  return [...text.matchAll(/^[\d.]+ (.*)$/gm)].map(([, line]) => line!);
}

/** Returns the count of each line that occurs at least three times, ignoring numbers, IDs and symptoms of load. */
export function repeatedLines(lines: readonly string[]): Record<string, number> {
  const counts = new Map<string, number>();
  for (const line of lines.filter((each) => !loadSymptoms.test(each))) {
    const pattern = line.replace(/\b[\da-f]{8,}\b|\b\d[\d.]*(?:[µm]?s|m[\d.]*s?)?|(?<=\dT)\d+/g, 'N');
    counts.set(pattern, (counts.get(pattern) ?? 0) + 1);
  }
  return Object.fromEntries([...counts].filter(([, count]) => count >= 3));
}
