/** Formats audit log output: either a table of operations or the steps of a single operation. */
import type { AuditRecord } from '../../store/audit/audit-log.js';
import { table } from './table.js';

/** Length of the abbreviated operation ID shown in the output. */
const shortIdLength = 8;

export function shortId(id: string): string {
  return id.slice(0, shortIdLength);
}

export function auditTable(records: readonly AuditRecord[]): string {
  return table(
    ['ID', 'STARTED', 'ACTION', 'NODES', 'BY', 'OUTCOME'],
    records.map(({ id, beganAt, action, nodes, by, outcome, settledBy }) => [
      shortId(id),
      beganAt,
      action,
      nodes.join(','),
      by,
      settledBy === undefined ? outcome : `${outcome}, then ${shortId(settledBy)}`,
    ]),
  );
}

export function auditDetails(record: AuditRecord): string {
  const { id, action, nodes, by, beganAt, endedAt, outcome, why, runs, plan, steps, before, after } = record;
  const facts: readonly (readonly [string, string | undefined])[] = [
    ['id', id],
    ['action', action],
    ['nodes', nodes.length === 0 ? undefined : nodes.join(', ')],
    ['by', by],
    ['started', beganAt],
    ['ended', endedAt ?? '-'],
    ['outcome', why === undefined ? outcome : `${outcome}: ${why}`],
    ['runs', runs === 1 ? undefined : String(runs)],
    ['before', json(before)],
    ['after', json(after)],
  ];
  const width = Math.max(...facts.map(([name]) => name.length));
  const lines = facts.flatMap(([name, value]) =>
    value === undefined ? [] : [`${name.padEnd(width)}  ${value}`],
  );
  if (plan.length > 0)
    lines.push('', 'plan', ...plan.map((sentence, index) => `  ${index + 1}. ${sentence}`));
  if (steps.length > 0) lines.push('', stepTable(steps));
  return lines.join('\n');
}

function stepTable(steps: AuditRecord['steps']): string {
  return table(
    ['ENDED', 'STEP', 'TOOK', 'OUTCOME'],
    steps.map(({ at, step, ms, outcome, why }) => [
      at,
      step,
      ms < 1000 ? `${ms} ms` : `${(ms / 1000).toFixed(1)} s`,
      why === undefined ? outcome : `${outcome}: ${why}`,
    ]),
  );
}

function json(value: unknown): string | undefined {
  return value === undefined ? undefined : JSON.stringify(value);
}
