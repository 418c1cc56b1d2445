/** Generates one alert for each class of waits in the table of conditions. */
import {
  type Condition,
  conditionClasses,
  conditionOf,
  type PlannedWork,
  waitRules,
} from '@etcd-agent/protocol';
import { type AlertRule, alertOf, joinLines, type MetricSelectors } from './alert.js';

type ConditionClass = keyof typeof conditionClasses;

const summaries: Readonly<Record<ConditionClass, string>> = {
  blocked: 'the agent on {{ $labels.node }} needs an operator',
  dataAtRisk: '{{ $labels.node }} reports damaged or conflicting data',
  backupDamaged: 'a backup on {{ $labels.node }} is damaged or has wrong data',
  fileDamaged: 'the agent on {{ $labels.node }} has a damaged file',
};

export function waitAlerts(selectors: MetricSelectors): AlertRule[] {
  return Object.entries(conditionClasses).map(([name, condition]) => ({
    ...alertOf(condition),
    summary: `${summaries[name as ConditionClass]} ({{ $labels.rule }})`,
    expr: waitExpr(condition, selectors),
  }));
}

function waitExpr(condition: Condition, { agent }: MetricSelectors): string {
  // Rules of newer agents count as blocked, so that class is selected by exclusion.
  const inClass =
    condition === conditionClasses.blocked
      ? `rule!~"${rulePattern(({ alert }) => alert !== condition.alert)}"`
      : `rule=~"${rulePattern(({ alert }) => alert === condition.alert)}"`;
  const during: Record<PlannedWork, string> = {
    pause: `on (etcd_cluster, node) ${agent('healing_paused')} == 1`,
    // Frequent defragmentation would otherwise keep restarting the alert's delay.
    change: `on (etcd_cluster) (${agent('planned_change_in_progress')} == 1 unless ${agent('defragmenting')} == 1)`,
  };
  const exceptions = condition.mutedBy.map((work) => {
    const unmuted = rulePattern(({ alert, mutedBy }) => alert === condition.alert && !mutedBy.includes(work));
    return `unless on (etcd_cluster, node, rule) (${agent('repair_blocked', `rule!~"${unmuted}"`)} and ${during[work]})`;
  });
  return joinLines(
    `max by (etcd_cluster, node, rule) (${agent('repair_blocked', 'needs_person="true"', inClass)}) == 1`,
    ...exceptions,
  );
}

function rulePattern(matches: (condition: Condition) => boolean): string {
  return waitRules.filter((rule) => matches(conditionOf({ rule }))).join('|');
}
