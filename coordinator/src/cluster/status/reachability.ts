/**
 * Combines the agents' reports about their peers into a reachability matrix and summarizes the problems for each node.
 * This module has no side effects.
 */
import type { HealStatus, PeerView } from '@etcd-agent/protocol';
import { ageText } from '../../base/durations.js';

/**
 * One agent's view of a node. `by` is the node that the agent runs on. If `by` equals `node`, the agent is reporting on
 * its local etcd.
 */
export interface Reachability {
  readonly by: string;
  readonly node: string;
  readonly agent: 'up' | 'silent' | 'unknown';
  readonly agentForMs: number;
  readonly etcd: 'healthy' | 'unhealthy' | 'silent' | 'starting' | 'down' | 'unknown';
  readonly etcdForMs: number;
}

/**
 * @param statuses the agents' detailed reports, which describe their own etcd more precisely than `views`
 * @param serving the nodes whose etcd has just served a read, if the caller has checked
 */
export function reachabilityRows(
  views: readonly PeerView[],
  statuses: readonly HealStatus[] = [],
  serving?: readonly string[],
): Reachability[] {
  const rows = views.flatMap((view): Reachability[] => {
    const status = statuses.find(({ node }) => node === view.node);
    const { node, etcd, etcdForMs } = status?.view ?? view;
    const isUnresponsive = status !== undefined && localEtcdState(status) === 'unresponsive';
    return [
      { by: node, node, agent: 'up', agentForMs: 0, etcd: isUnresponsive ? 'silent' : etcd, etcdForMs },
      ...view.sights.map((observation) => ({ by: node, ...observation })),
    ];
  });
  const recovered = rows.filter((row) => row.by === row.node && hasJustRecovered(row, serving));
  return rows.map((row) => (recovered.some(({ node }) => node === row.node) ? withoutProblem(row) : row));
}

/** On the wire, a process that has stopped responding is `starting`. */
export function localEtcdState({ view, seen }: HealStatus): PeerView['etcd'] | 'unresponsive' {
  return seen.some(({ what }) => what === 'unresponsive') ? 'unresponsive' : view.etcd;
}

/** The agents poll every few seconds, so their reports may predate the recovery of such a node. */
function hasJustRecovered({ node, etcd, etcdForMs }: Reachability, serving?: readonly string[]): boolean {
  if (etcd === 'healthy') return etcdForMs < disagreementMsMin && (serving?.includes(node) ?? true);
  return (etcd === 'down' || etcd === 'starting') && serving?.includes(node) === true;
}

function withoutProblem(row: Reachability): Reachability {
  return {
    ...row,
    ...(row.etcd === 'healthy' ? {} : { etcd: 'unknown', etcdForMs: 0 }),
    ...(row.agent === 'up' ? {} : { agent: 'unknown', agentForMs: 0 }),
  };
}

export function etcdProblemText({ by, node, etcd }: Reachability): string {
  if (etcd === 'healthy') return '';
  if (etcd !== 'silent') return etcd;
  return by === node ? 'unresponsive' : 'down';
}

/**
 * Returns a message for each node that a peer reports as unhealthy. The message attributes the problem to the node if
 * all peers agree or its own agent confirms it, and to the network otherwise.
 */
export function reachabilityProblems(names: readonly string[], rows: readonly Reachability[]): string[] {
  return names.flatMap((node) => {
    const others = rows.filter((row) => row.node === node && row.by !== node);
    const etcd = others
      .filter((row) => row.etcd !== 'unknown')
      .map((row) => ({ by: row.by, problem: etcdProblemText(row), forMs: row.etcdForMs }));
    const agent = others
      .filter((row) => row.agent !== 'unknown')
      .map((row) => ({
        by: row.by,
        problem: row.agent === 'up' ? '' : 'unreachable',
        forMs: row.agentForMs,
      }));
    const own = rows.find((row) => row.node === node && row.by === node);
    const confirmed = own !== undefined && own.etcd !== 'unknown' && own.etcd !== 'healthy';
    return [
      ...disagreement(node, `etcd on ${node}`, etcd, confirmed),
      ...disagreement(node, `agent on ${node}`, agent, false),
    ];
  });
}

/** Agents observe at different times, so they disagree briefly after every restart or election. */
const disagreementMsMin = 10_000;

interface PeerReport {
  readonly by: string;
  /** The problem that this agent reports for the node, or an empty string if the node appears healthy. */
  readonly problem: string;
  readonly forMs: number;
}

function disagreement(
  node: string,
  what: string,
  reports: readonly PeerReport[],
  confirmed: boolean,
): string[] {
  const withProblems = reports.filter(({ problem }) => problem !== '');
  if (withProblems.length === 0) return [];
  const longest = Math.max(...withProblems.map(({ forMs }) => forMs));
  const state = `${[...new Set(withProblems.map(({ problem }) => problem))].sort().join(' or ')} for ${ageText(longest)}`;
  const reporters = withProblems.map(({ by }) => by).join(', ');
  // A report from a single agent cannot distinguish a node failure from a network failure, so do not suggest a cause.
  if (reports.length === 1)
    return [`${what}: ${state} according to ${reporters} (no other agent is responding)`];
  if (withProblems.length === reports.length)
    return [`${what}: ${state} according to all peers; check ${node}`];
  // A peer can still report its last observation from before the failure.
  if (confirmed)
    return [`${what}: ${state} according to ${reporters} and the node's own agent; check ${node}`];
  const withoutProblems = reports.filter(({ problem }) => problem === '');
  if (Math.min(longest, Math.max(...withoutProblems.map(({ forMs }) => forMs))) < disagreementMsMin)
    return [];
  const well = withoutProblems.map(({ by }) => by);
  return [
    `${what}: ${state} according to ${reporters}, but ${well.join(', ')} ${well.length === 1 ? 'reports' : 'report'} it as healthy; check the network between ${reporters} and ${node}`,
  ];
}
