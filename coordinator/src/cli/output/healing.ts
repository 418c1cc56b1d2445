/** Pure functions that format the healing status reported by the agents. */
import type { GuardResultView, HealStatus } from '@etcd-agent/protocol';
import type { AgentResponses } from '../../cluster/agents/query-agents.js';
import { postponedHealingText, repairProgressText } from '../../cluster/status/healing-text.js';
import { localEtcdState } from '../../cluster/status/reachability.js';
import { renderTable } from './table.js';

const dayMs = 24 * 60 * 60 * 1000;

/**
 * Formats the self-healing status as a table with one row per node, in topology order. If an agent has postponed an
 * action, the reason appears below the table.
 */
export function healingTable(
  order: readonly string[],
  responses: AgentResponses<HealStatus>,
  now: Date,
): string {
  const statuses = new Map(responses.responded.map(({ nodeAddress, value }) => [nodeAddress.name, value]));
  const rows = order.map((name) => {
    const status = statuses.get(name);
    if (status === undefined) return [name, 'no response', '', '', '', '', ''];
    const { policy, pause, repair, waiting } = status;
    const isSlow = status.view.etcd === 'healthy' && waiting.some(({ rule }) => rule === 'slowMember');
    return [
      name,
      policy === null ? 'not configured' : policy.mode,
      isSlow ? 'slow' : localEtcdState(status),
      pause === null ? '' : `until ${pause.until}`,
      repair === null ? '' : repairProgressText(repair, now),
      String(repairsOfDay(status, now)),
      String(waiting.length),
    ];
  });
  const lines = order.flatMap((name) => {
    const status = statuses.get(name);
    if (status === undefined) return [];
    const pause =
      status.pause === null
        ? []
        : [`healing on ${name} is paused by ${status.pause.by}: ${status.pause.reason}`];
    return [...pause, ...status.waiting.map((each) => `${name} ${postponedHealingText(each)}`)];
  });
  const head = ['NODE', 'MODE', 'ETCD', 'PAUSED', 'REPAIR', 'REPAIRS 24H', 'BLOCKERS'];
  return [renderTable(head, rows), ...(lines.length === 0 ? [] : ['', ...lines])].join('\n');
}

/** Counts the repairs started in the last 24 hours, including any in progress. */
function repairsOfDay({ history, repair }: HealStatus, now: Date): number {
  const recent = history.filter(({ startedAt }) => now.getTime() - Date.parse(startedAt) < dayMs);
  return recent.length + (repair === null ? 0 : 1);
}

export function safetyCheckTable(guards: readonly GuardResultView[]): string {
  return renderTable(
    ['SAFETY CHECK', 'RESULT', 'REASON'],
    guards.map(({ guard, ok, reason }) => [guard, ok ? 'passed' : 'FAILED', reason]),
  );
}
