/** Findings that the operator must resolve first, because they make all other advice misleading. */

import { adviceForSituation, adviceStepTexts } from '../../../base/advice/advice.js';
import { suggestedStageCommand } from '../../../base/advice/apply-commands.js';
import { distinctNotes, nextStep } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import type { ClusterSummary } from '../cluster-summary.js';
import type { Finding } from './finding.js';

export function checkStateCa({ trust }: ClusterSummary): Finding {
  return trust.stateOutdated ? { overrides: { notes: trust.next.map(nextStep) } } : {};
}

export function checkStaleState({ facts: { stale }, trust }: ClusterSummary): Finding {
  const json = { staleState: stale ?? null };
  if (stale === undefined || trust.stateOutdated) return { json };
  const { cause, next } = refusalAdvice.stateStale();
  const state = `this state directory is stale: it has configuration generation ${stale.generation}, but the agents have ${stale.agentGeneration}`;
  return {
    severity: 'degraded',
    json,
    overrides: { headline: { state, findings: [] }, lines: [cause], notes: [nextStep(next)] },
  };
}

/** A stale state directory hides all other advice, but the NOSPACE remedy works without a refresh and comes first. */
export function checkNoSpaceWhileStale({ facts, alarms }: ClusterSummary): Finding {
  if (facts.stale === undefined || !alarms.some(({ type }) => type === 'NOSPACE')) return {};
  const evidence = { automatic: facts.cluster.topology.maintenance !== undefined };
  const next = adviceStepTexts(adviceForSituation('noSpace', { node: 'NODE', evidence }));
  return { leadingNotes: ['a NOSPACE alarm is active, so etcd is rejecting writes', ...next.map(nextStep)] };
}

export function checkBootstrap({ facts, record, agents }: ClusterSummary): Finding {
  if (record !== undefined) return {};
  const notes = [
    ...facts.agents.notes,
    ...(agents.some(({ state }) => state === 'active') ? [refusalAdvice.keepRunningCluster().next] : []),
    nextStep(facts.unfinished?.next ?? suggestedStageCommand('bootstrap')),
  ];
  return { overrides: { notes } };
}

export function checkPartialAdoption({ facts, record, agents }: ClusterSummary): Finding {
  if (record?.adoption?.stage !== 'taking') return {};
  return {
    severity: 'degraded',
    overrides: {
      headline: {
        state: `partly adopted: ${record.adoption.taken.length} of ${agents.length} nodes taken`,
        findings: ['healing is off'],
      },
      notes: [...facts.agents.notes, nextStep(refusalAdvice.takeRemaining().next)],
    },
  };
}

/**
 * If a TLS failure hides the quorum, most other problems are only symptoms. The exceptions are unreachable agents,
 * which block the fix, and an unfinished operation, which may be the cause.
 */
export function checkTlsOutage({ facts, availability, trust }: ClusterSummary): Finding {
  if (availability !== 'identity') return {};
  const steps = facts.unfinished === undefined ? trust.next : [facts.unfinished.next, ...trust.next];
  return { overrides: { notes: distinctNotes([...facts.agents.notes, ...steps.map(nextStep)]) } };
}
