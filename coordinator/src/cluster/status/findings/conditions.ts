/** Applies the table of conditions to the agents' reports. `checkBlockedRepairs` adds the advice. */

import { conditionOf, conditions, degradesCluster, nodesWithRepeatedOutages } from '@etcd-agent/protocol';
import type { ClusterSummary } from '../cluster-summary.js';
import type { Finding } from './finding.js';

export function checkConditions(summary: ClusterSummary): Finding {
  const waits = degradingWaits(summary);
  const found = [
    ...waits.map(({ node, wait }) => ({
      node,
      name: wait.rule,
      severity: conditionOf(wait).severity,
      reason: wait.reason,
    })),
    ...nodesWithoutSpec(summary).map((node) => ({
      node,
      name: 'specLost',
      severity: conditions.specLost.severity,
      reason: 'the agent has no member configuration',
    })),
  ];
  const json = { conditions: found };
  if (found.length === 0) return { json };
  const nodes = [...new Set(found.map(({ node }) => node))];
  return {
    severity: 'degraded',
    // If a member is down, the headline already explains the verdict.
    headline: summary.availability === 'ok' ? [`action needed on ${nodes.join(', ')}`] : [],
    // The advice describes a blocked rule well enough, but does not name the affected disk or file.
    lines: waits
      .filter(({ wait }) => conditionOf(wait).statusDelayMs === 0)
      .map(({ node, wait }) => `${node}: ${wait.reason}`),
    json,
    node: nodes[0],
  };
}

function degradingWaits({ healing, reports }: ClusterSummary) {
  return healing.flatMap(({ node, waiting }) => {
    const durations = reports.find((report) => report.node === node)?.waitDurations;
    return waiting
      .filter((wait) => degradesCluster(wait, durations))
      .flatMap((wait) => {
        const others = nodesWithRepeatedOutages([wait]);
        return (others.length > 0 ? others : [node]).map((affected) => ({ node: affected, wait }));
      });
  });
}

/** A new node has no spec either, but it has no member yet. */
function nodesWithoutSpec({ healing, members }: ClusterSummary): string[] {
  return healing
    .filter(({ node, view }) => view.generation === 0 && members.some(({ name }) => name === node))
    .map(({ node }) => node);
}
