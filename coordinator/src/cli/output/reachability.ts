/** Formats the matrix that shows which nodes each agent can reach. */
import { ageText } from '../../base/durations.js';
import type { Reachability } from '../../cluster/status/reachability.js';
import { etcdProblemText } from '../../cluster/status/reachability.js';
import { renderTable } from './table.js';

/**
 * Builds a table that shows which nodes (columns) each agent (row) can reach. A row is empty if the agent did not
 * respond.
 */
export function reachabilityTable(
  names: readonly string[],
  rows: readonly Reachability[],
  observers: readonly string[] = names,
): string {
  const cell = (by: string, node: string) => {
    const row = rows.find((each) => each.by === by && each.node === node);
    return row === undefined ? '' : reachabilityCellText(row);
  };
  return renderTable(
    ['FROM', ...names],
    observers.map((by) => [by, ...names.map((node) => cell(by, node))]),
  );
}

export function reachabilityCellText(row: Reachability): string {
  const etcd = etcdText(row);
  const agent = row.agent === 'silent' ? `agent unreachable ${ageText(row.agentForMs)}` : '';
  if (row.etcd === 'unknown' && agent !== '') return agent;
  return [etcd === '' && agent === '' ? 'ok' : etcd, agent].filter(Boolean).join(', ');
}

/**
 * Describes what is wrong with etcd on this node and how long the problem has lasted. Returns an empty string if etcd
 * is healthy.
 */
function etcdText(row: Reachability): string {
  if (row.etcd === 'unknown') return '?';
  const problem = etcdProblemText(row);
  return problem === '' ? '' : `etcd ${problem} ${ageText(row.etcdForMs)}`;
}
