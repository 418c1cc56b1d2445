/** Decides whether the healer's last observation may be reported as the current state. */
import type { MetricFacts } from './facts.js';

/** The healer normally observes every few seconds. An older observation means that its loop is blocked. */
const observationMsMax = 120_000;

export function isMemberExpected({ spec, assessment }: MetricFacts): boolean {
  return !spec.unwanted.includes(spec.node) && assessment?.observed.me.unwantedBy === undefined;
}

/** Returns undefined if the observation is too old, or if this node has been removed from the cluster. */
export function currentAssessment(facts: MetricFacts): MetricFacts['assessment'] {
  const { assessment } = facts;
  return assessment !== undefined && assessment.ageMs <= observationMsMax && isMemberExpected(facts)
    ? assessment
    : undefined;
}
