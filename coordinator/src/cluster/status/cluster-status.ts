/** Runs the checks of `status` and combines their findings. This module has no side effects. */

import type { ExitCodeName } from '../../base/failure.js';
import { type ClusterSummary, clusterSummary } from './cluster-summary.js';
import { statusChecks, stepPriority } from './findings/checks.js';
import type { Finding, StatusCheck } from './findings/finding.js';
import type { ClusterStatusInputs } from './gather.js';

export interface ClusterStatus extends ClusterSummary {
  /** The overall result, which also determines the exit code. */
  readonly verdict: ExitCodeName;
  readonly findings: readonly Finding[];
  /** The next steps of all findings, by priority and without duplicates. */
  readonly next: readonly string[];
}

export function clusterStatus(
  facts: ClusterStatusInputs,
  checks: readonly StatusCheck[] = statusChecks,
): ClusterStatus {
  const summary = clusterSummary(facts);
  const results = new Map(checks.map((check) => [check, check(summary)]));
  const findings = [...results.values()];
  const isDegraded = findings.some(({ severity }) => severity === 'degraded');
  const steps = [...stepPriority, ...checks].flatMap((check) => results.get(check)?.next ?? []);
  return {
    ...summary,
    verdict: summary.availability === 'ok' && isDegraded ? 'degraded' : summary.availability,
    findings,
    next: [...new Set(steps)],
  };
}
