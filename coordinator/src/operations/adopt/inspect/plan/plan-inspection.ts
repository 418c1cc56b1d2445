/** Turns the facts about a cluster into findings and an exit status. */
import type { ExitCodeName } from '../../../../base/failure.js';
import { evaluateAccessSecurity } from './evaluate-access.js';
import { evaluateCluster, hasQuorum } from './evaluate-cluster.js';
import { evaluateHosts } from './evaluate-hosts.js';
import { evaluatePatroni } from './evaluate-patroni.js';
import type { InspectionFacts } from './facts.js';
import { findingSeverities, type InspectionFinding } from './finding-catalog.js';
import { type MatchedMember, matchMembers } from './match-members.js';

export interface AdoptionInspection {
  readonly members: readonly MatchedMember[];
  /** Sorted by severity, then by ID. */
  readonly findings: readonly InspectionFinding[];
  readonly exit: ExitCodeName;
}

export function planInspection(facts: InspectionFacts): AdoptionInspection {
  const members = matchMembers(facts);
  const findings = [
    ...evaluateCluster(facts, members),
    ...evaluateAccessSecurity(facts, members),
    ...evaluateHosts(facts, members),
    ...evaluatePatroni(facts, members),
  ].sort(
    (a, b) =>
      findingSeverities.indexOf(a.severity) - findingSeverities.indexOf(b.severity) ||
      a.id.localeCompare(b.id, 'en'),
  );
  const isCritical = findings.some(({ severity }) => severity === 'critical');
  return { members, findings, exit: hasQuorum(members) ? (isCritical ? 'degraded' : 'ok') : 'noQuorum' };
}
