/** Reports the known conflicts with the Patroni clusters that use this etcd. None of them fails the check. */
import { observePatroni } from '../patroni/observe-patroni.js';
import { findPatroniConflicts } from '../patroni/plan/conflicts.js';
import { summarizeClusters, withPatronictlHint } from '../patroni/plan/patronictl.js';
import type { Cluster } from '../record/open-cluster.js';
import type { MemberRow } from '../status/members.js';
import { type PreflightFinding, preflightFinding } from './findings.js';

const coordinatorRow = { name: 'coordinator' };

export async function checkPatroni(
  cluster: Cluster,
  rows: readonly MemberRow[],
): Promise<PreflightFinding[]> {
  const members = rows.map(({ name, health, version }) => ({
    node: name,
    healthy: health === 'healthy',
    version,
  }));
  // The diagnosis of a cluster that is down needs no further warning.
  if (!members.some(({ healthy }) => healthy)) return [];
  const { search, etcd } = await observePatroni(cluster, members);
  const conflicts = findPatroniConflicts(search, { before: etcd, after: etcd });
  if (conflicts.length === 0 && search.clusters.length > 0) {
    const names = summarizeClusters(search.clusters.map(({ prefix }) => prefix));
    return [preflightFinding(coordinatorRow, 'patroni', 'ok', `no known conflict with ${names}`)];
  }
  return conflicts.map(({ message, before, after }) => {
    const next = withPatronictlHint([...before, ...after]).join('\n') || undefined;
    return preflightFinding(coordinatorRow, 'patroni', 'warn', message, { next });
  });
}
