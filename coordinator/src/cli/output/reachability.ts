/** Formats the matrix that shows which nodes each agent can reach. */
import { ageText } from '../../base/durations.js';
import type { Reachability } from '../../cluster/status/reachability.js';
import { etcdTrouble } from '../../cluster/status/reachability.js';
import { table } from './table.js';

/**
 * Builds a table with a row for each observing agent and a column for each node. An agent that did not respond has an
 * empty row.
 */
export function reachabilityTable(
  names: readonly string[],
  rows: readonly Reachability[],
  seers: readonly string[] = names,
): string {
  const cell = (by: string, node: string) => {
    const row = rows.find((each) => each.by === by && each.node === node);
    return row === undefined ? '' : cellText(row);
  };
  return table(
    ['FROM', ...names],
    seers.map((by) => [by, ...names.map((node) => cell(by, node))]),
  );
}

function cellText(row: Reachability): string {
  const etcd = etcdText(row);
  const agent = row.agent === 'silent' ? `agent unreachable ${ageText(row.agentForMs)}` : '';
  if (row.etcd === 'unknown' && agent !== '') return agent;
  return [etcd === '' && agent === '' ? 'ok' : etcd, agent].filter(Boolean).join(', ');
}

/** Describes etcd's problem and how long it has lasted. Returns an empty string if etcd is healthy. */
function etcdText(row: Reachability): string {
  if (row.etcd === 'unknown') return '?';
  const trouble = etcdTrouble(row);
  return trouble === '' ? '' : `etcd ${trouble} ${ageText(row.etcdForMs)}`;
}
