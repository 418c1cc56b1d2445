/** The problems that stand for facts which could not be read. */

import { damagedLogText, problemOf, taskAction } from '@etcd-agent/protocol';
import type { ClusterSummary } from '../cluster-summary.js';
import { optionalFacts, type UnreadFact } from '../unread.js';
import { coordinatorAction } from './actions.js';
import type { ClusterProblem } from './problem-ids.js';

export function findUnreadFacts({ facts, reports }: ClusterSummary): ClusterProblem[] {
  const isManaged = (node: string | undefined): boolean =>
    node === undefined || facts.desired.some(({ name }) => name === node);
  const damaged = reports.flatMap(({ node, damagedEventLines }): UnreadFact[] =>
    damagedEventLines ? [{ fact: 'outages', node, why: damagedLogText(node, damagedEventLines) }] : [],
  );
  const unread = [...(facts.unread ?? []).filter(({ node }) => isManaged(node)), ...damaged];
  if (unread.length === 0) return [];
  const nodes = [...new Set(unread.flatMap(({ node }) => node ?? []))].sort();
  const subjects = new Set(unread.map(({ fact }) => optionalFacts[fact].subject));
  const mayHideProblem = unread.some(({ fact }) => optionalFacts[fact].mayHideProblem);
  return [
    problemOf('queryFailed', {
      nodes,
      severity: mayHideProblem ? 'warning' : 'note',
      cause: `cannot read ${[...subjects].join(', ')}`,
      consequence: mayHideProblem ? 'This report may miss a problem' : 'This report may be incomplete',
      detail: [...new Set(unread.map(({ why }) => why))].join('\n'),
      actions: [
        nodes.length === 0
          ? coordinatorAction('status', 'to try again')
          : taskAction(nodes, "if this recurs, read the agent's log", 'journalctl -u etcd-agent -n 50'),
      ],
    }),
  ];
}

/** Replaces the diagnosis of an outage, whose advice could destroy a cluster that serves. */
export function disputedQuorumProblem({ facts }: ClusterSummary): ClusterProblem {
  return problemOf('quorumDisputed', {
    nodes: facts.disputedReads ?? [],
    severity: 'warning',
    cause: 'reads from this host timed out twice, but the agents have just read through a quorum',
    consequence: 'This host or its network is probably overloaded',
    actions: [coordinatorAction('status', "after you have checked this host's load and network")],
  });
}
