/** Formats the latency that each agent reports for its member. The agents apply all thresholds. */
import type { MemberLatency, SlownessDiagnosis } from '@etcd-agent/protocol';

export type LatencyRow = { readonly node: string } & MemberLatency;
export type SlowMember = { readonly node: string } & SlownessDiagnosis;

/** The leader comes first, because it delays every write. */
export function slowMembers(rows: readonly LatencyRow[]): SlowMember[] {
  return rows
    .toSorted((a, b) => Number(b.isLeader) - Number(a.isLeader))
    .flatMap(({ node, slow }) => (slow === null ? [] : [{ node, ...slow }]));
}

export function millisecondText(ms: number): string {
  return `${ms < 10 ? ms.toFixed(1) : Math.round(ms)} ms`;
}

/** The known figures in groups, such as `WAL sync 1.2 ms, commit 14 ms`. A group without known figures is empty. */
export function latencyFigureTexts({ figures }: MemberLatency) {
  const list = (format: (value: number) => string, values: Readonly<Record<string, number | null>>) =>
    Object.entries(values)
      .flatMap(([name, value]) => (value === null ? [] : `${name} ${format(value)}`))
      .join(', ');
  const { syncMs, commitMs, roundTripMs, responseMs, readMs, cpuPressure, ioPressure } = figures;
  return {
    raft: list(millisecondText, { 'WAL sync': syncMs, commit: commitMs, 'round trip': roundTripMs }),
    requests: list(millisecondText, { 'status request': responseMs, 'linearizable read': readMs }),
    load: list((count) => String(Math.round(count)), {
      'writes per second': figures.writesPerSecond,
      'pending proposals': figures.pendingProposals,
    }),
    host: list((percent) => `${Math.round(percent)}%`, {
      'CPU pressure': cpuPressure,
      'I/O pressure': ioPressure,
    }),
  };
}
