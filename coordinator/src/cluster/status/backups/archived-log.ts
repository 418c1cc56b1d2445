/** Summarizes the agents' reports on their log archives. This module has no side effects. */
import { type ArchiveStatus, isArchiveDegraded } from '@etcd-agent/protocol';
import { ageText } from '../../../base/durations.js';

type Report = Pick<ArchiveStatus, 'lagMs' | 'problem'>;

export interface LogArchiveStatus {
  readonly degraded: boolean;
  /** The longest lag, or null if no agent has reported one. */
  readonly lagMs: number | null;
  readonly nodes: readonly (Report & { readonly node: string; readonly degraded: boolean })[];
  /** The agents that are unreachable or have not received the setting. */
  readonly unreported: readonly string[];
}

export function logArchiveStatus(
  desired: readonly { readonly name: string }[],
  reports: ReadonlyMap<string, Report>,
): LogArchiveStatus {
  const nodes = desired.flatMap(({ name: node }) => {
    const report = reports.get(node);
    return report
      ? [{ node, lagMs: report.lagMs, problem: report.problem, degraded: isArchiveDegraded(report) }]
      : [];
  });
  return {
    degraded: nodes.some(({ degraded }) => degraded),
    lagMs: nodes.length === 0 ? null : Math.max(...nodes.map(({ lagMs }) => lagMs)),
    nodes,
    unreported: desired.map(({ name }) => name).filter((name) => !reports.has(name)),
  };
}

export function archiveSummary({ lagMs, degraded }: Pick<LogArchiveStatus, 'lagMs' | 'degraded'>): string {
  return `log archive: the lag is ${lagMs === null ? 'unknown' : ageText(lagMs)}${degraded ? '; DEGRADED' : ''}`;
}

export function logArchiveLines(archive: LogArchiveStatus | undefined): string[] {
  if (archive === undefined) return [];
  const { unreported } = archive;
  return [
    archiveSummary(archive) + (unreported.length === 0 ? '' : `; no report from ${unreported.join(', ')}`),
  ];
}
