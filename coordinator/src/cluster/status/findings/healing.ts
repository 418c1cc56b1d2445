/** Findings from the agents' self-healing and webhook reports. */

import { adviceStepTexts } from '../../../base/advice/advice.js';
import { adviceForNodes, type GroupedAdvice, withoutHungMemberWait } from '../../agents/node-advice.js';
import { type ClusterSummary, isPartlyAdopted, servingNodesOf } from '../cluster-summary.js';
import { certificateRemedy } from '../security/trust.js';
import { webhookAdvice, webhookStatusLines } from '../webhook-deliveries.js';
import type { Finding } from './finding.js';
import { missedQuotaChange } from './storage.js';

const aboutQuota: readonly string[] = ['noSpace', 'quotaFull', 'noRetention'];

/** Crashes do not degrade the cluster, because each member may have recovered. */
export function checkCrashes({ healing }: ClusterSummary): Finding {
  const recentCrashes = healing.flatMap(({ node, seen }) =>
    seen.filter(({ what }) => what === 'crashes').map(({ text }) => ({ node, reason: text })),
  );
  return { lines: recentCrashes.map(({ node, reason }) => `${node}: ${reason}`), json: { recentCrashes } };
}

export function checkPauses({ healing }: ClusterSummary): Finding {
  const pauses = healing.flatMap(({ node, pause }) => (pause === null ? [] : [{ node, ...pause }]));
  const lines = pauses.map(({ until, by, reason }) => `healing is paused until ${until} by ${by}: ${reason}`);
  // Several agents report the same pause.
  return { lines: [...new Set(lines)], json: { pauses } };
}

export function checkBlockedRepairs(summary: ClusterSummary): Finding {
  const advice = repairAdvice(summary);
  return {
    lines: advice
      // Other findings describe these, with their figures.
      .filter(({ situation }) => !['notPaused', 'lowDiskSpace', 'repeatedOutages'].includes(situation))
      .map(({ nodes, cause }) => `${nodes.join(', ')}: ${cause}`),
    json: {
      accessDenied: summary.healing
        .filter(({ waiting }) => waiting.some(({ rule }) => rule === 'accessDenied'))
        .map(({ node }) => node),
      advice: advice.map((each) => ({
        situation: each.situation,
        cause: each.cause,
        next: adviceStepTexts(each),
        nodes: each.nodes,
      })),
    },
    next: advice.flatMap((each) => adviceStepTexts(each, 'status')),
  };
}

function repairAdvice({
  facts,
  record,
  healing,
  slowMembers,
  trust,
  members,
}: ClusterSummary): GroupedAdvice[] {
  if (record === undefined || facts.stale !== undefined) return [];
  const advised = healing.map((each) =>
    slowMembers.some(({ node }) => node === each.node) ? withoutHungMemberWait(each) : each,
  );
  const missedQuota = missedQuotaChange(facts);
  return (
    adviceForNodes(advised, facts.cluster.nodeAddresses, {
      tlsRemedyOf: (node) => certificateRemedy(node, trust),
      operation: facts.operation,
      servingNodes: servingNodesOf({ members }),
    })
      // The agents only watch because of the adoption, not because of the topology.
      .filter(({ situation }) => !isPartlyAdopted(record) || situation !== 'mode')
      // That advice would discard history, or suggest a quota that is based on the previous one.
      .filter(({ situation }) => missedQuota === undefined || !aboutQuota.includes(situation))
  );
}

export function checkWebhook({ facts: { webhook } }: ClusterSummary): Finding {
  const lines = webhookStatusLines(webhook);
  return {
    section: 'webhook',
    lines,
    problems: lines.slice(1).map((line) => `webhook: ${line.trim()}`),
    json: { webhook: webhook ?? null },
    next: webhookAdvice(webhook),
  };
}
