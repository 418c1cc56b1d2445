/** Derives alert scenarios from the table of conditions. */
import { conditionClasses, conditions, type PlannedWork, waitRules } from '@etcd-agent/protocol';
import type { AlertScenario } from './alert-scenarios.js';

const classAlerts: readonly string[] = Object.values(conditionClasses).map(({ alert }) => alert);
const plannedMetrics = { pause: 'healing_paused', change: 'planned_change_in_progress' };

export const conditionScenarios: readonly AlertScenario[] = [
  everyWait('each wait that needs an operator fires the alert of its class'),
  everyWait('a pause mutes only the waits that it explains', 'pause'),
  everyWait('a command mutes only the waits that it explains', 'change'),
  { ...everyWait('a wait that has just begun fires nothing'), minutes: 0, fires: [], silent: classAlerts },
];

/** Each node reports one wait. A wait with an alert of its own must not fire a second one. */
function everyWait(name: string, work?: PlannedWork): AlertScenario {
  return {
    name,
    minutes: 11,
    at(_minute, cluster) {
      for (const rule of waitRules) {
        cluster.addWaitingNode(rule, conditions[rule].needsOperator);
        if (work !== undefined) cluster.set(plannedMetrics[work], 1, rule);
      }
    },
    fires: waitRules.flatMap((rule) => {
      const { needsOperator, alert, mutedBy } = conditions[rule];
      const isMuted = mutedBy.some((each) => each === work);
      return needsOperator && !isMuted && classAlerts.includes(alert) ? [`${alert} ${rule}`] : [];
    }),
  };
}
