/** Who sees whom: what all agents see of each other as one matrix, and as a sentence a node. Pure. */
import type { PeerView } from '@etcd-agent/protocol';
import { ageText } from '../../base/durations.js';

/** One agent's sight of one node; of itself, how it finds its own etcd. */
export interface Reachability {
  readonly by: string;
  readonly node: string;
  readonly agent: 'up' | 'silent' | 'unknown';
  readonly agentForMs: number;
  readonly etcd: 'healthy' | 'unhealthy' | 'silent' | 'starting' | 'down' | 'unknown';
  readonly etcdForMs: number;
}

export function reachabilityRows(views: readonly PeerView[]): Reachability[] {
  return views.flatMap((view) => [
    {
      by: view.node,
      node: view.node,
      agent: 'up' as const,
      agentForMs: 0,
      etcd: view.etcd,
      etcdForMs: view.etcdForMs,
    },
    ...view.sights.map((sight) => ({ by: view.node, ...sight })),
  ]);
}

export function etcdTrouble({ etcd }: Reachability): string {
  if (etcd === 'healthy') return '';
  return etcd === 'silent' ? 'down' : etcd;
}

/**
 * A sentence for every node that somebody does not see well. What everybody sees is the node's own trouble; what only some
 * see is the network's between them.
 */
export function reachabilityProblems(names: readonly string[], rows: readonly Reachability[]): string[] {
  return names.flatMap((node) => {
    const others = rows.filter((row) => row.node === node && row.by !== node);
    const etcd = others
      .filter((row) => row.etcd !== 'unknown')
      .map((row) => ({ by: row.by, trouble: etcdTrouble(row), forMs: row.etcdForMs }));
    const agent = others
      .filter((row) => row.agent !== 'unknown')
      .map((row) => ({
        by: row.by,
        trouble: row.agent === 'up' ? '' : 'silent',
        forMs: row.agentForMs,
      }));
    return [...disagreement(node, `etcd of ${node}`, etcd), ...disagreement(node, `agent of ${node}`, agent)];
  });
}

interface Opinion {
  readonly by: string;
  /** Empty: it sees it well. */
  readonly trouble: string;
  readonly forMs: number;
}

function disagreement(node: string, what: string, opinions: readonly Opinion[]): string[] {
  const troubled = opinions.filter(({ trouble }) => trouble !== '');
  if (troubled.length === 0) return [];
  const longest = Math.max(...troubled.map(({ forMs }) => forMs));
  const state = `${[...new Set(troubled.map(({ trouble }) => trouble))].join(' or ')} ${ageText(longest)}`;
  const who = troubled.map(({ by }) => by).join(', ');
  // One opinion is nobody's agreement.
  if (opinions.length === 1) return [`${what}: ${state}, as ${who} sees it (no other agent answers)`];
  if (troubled.length === opinions.length)
    return [`${what}: ${state}, as everybody sees it: look at ${node}`];
  const well = opinions.filter(({ trouble }) => trouble === '').map(({ by }) => by);
  return [
    `${what}: ${state}, as only ${who} sees it; ${well.join(', ')} ${well.length === 1 ? 'sees' : 'see'} it well: look at the network between ${who} and ${node}`,
  ];
}
