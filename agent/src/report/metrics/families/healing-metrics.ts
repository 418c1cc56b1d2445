/** Metrics about repairs, rollbacks and planned changes on this node. */

import { isWaitRule, needsOperator, waitCauses } from '@etcd-agent/protocol';
import { rejoinRules } from '../../../heal/plan/repair/rejoin-evidence.js';
import { activePause } from '../../../host/state/heal-store.js';
import { isMemberExpected, type MetricInputs, type MetricTable, msToSeconds } from './metric-inputs.js';

export function healingMetrics(facts: MetricInputs): MetricTable {
  const { spec, assessment, counters, restart, now } = facts;
  const all = isMemberExpected(facts) ? [...facts.localWaits, ...(assessment?.plan.waiting ?? [])] : [];
  const waits = all.filter(({ rule }) => isWaitRule(rule));
  const pause = activePause(facts, now.getTime());
  const pausedUntilMs = pause && Date.parse(pause.until);
  return {
    repair_in_progress: [
      'Whether the local member is being replaced.',
      assessment?.observed.journal !== undefined,
    ],
    repairs_total: [
      'Completed replacements of the local member, by healing rule.',
      Object.keys(rejoinRules).map((rule) => [{ rule }, counters[`repairs_total{rule="${rule}"}`] ?? 0]),
    ],
    repair_blocked: [
      'Present while a healing rule is waiting.',
      waits.map((wait) => {
        const cause = waitCauses.find((known) => known === wait.cause) ?? 'none';
        return [{ rule: wait.rule, cause, needs_person: String(needsOperator(wait)) }, 1];
      }),
    ],
    person_needed: [
      'Whether a healing rule is waiting for something that only an operator can fix.',
      waits.some(needsOperator),
    ],
    healing_paused: ['Whether an operator has paused healing.', pausedUntilMs !== undefined],
    healing_pause_end_timestamp_seconds: ['When the pause expires.', msToSeconds(pausedUntilMs)],
    healing_watch_only: ['Whether healing.mode is watch.', spec.healing.mode === 'watch'],
    rollbacks_total: ['Configuration changes that the agent has rolled back.', counters.rollbacks_total ?? 0],
    rolled_back: [
      'Whether the member runs with its previous configuration, because the current one failed.',
      waits.some(({ rule }) => rule === 'rolledBack'),
    ],
    restart_pending: [
      'Whether etcd needs a restart to load changed settings, CAs or a new binary.',
      restart && (restart.settings.length > 0 || restart.trust || restart.program),
    ],
    defragmenting: ['Whether the agent is defragmenting the local member.', facts.isDefragmenting],
    planned_change_in_progress: [
      'Whether a coordinator command or an automatic defragmentation is interrupting members on purpose.',
      facts.isChangePlanned || facts.isDefragmenting,
    ],
  };
}
