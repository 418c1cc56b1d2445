/** Findings about members and agents that are down, slow or unreachable. */

import { formatSlowness } from '@etcd-agent/protocol';
import { adviceForSituation, adviceStepTexts } from '../../../base/advice/advice.js';
import { suggestedApplyCommand } from '../../../base/advice/apply-commands.js';
import { readdressAdvice } from '../../../base/advice/healing-steps.js';
import { findMemberEntry } from '../../members/plan/member-states.js';
import { type ClusterSummary, isManagedNode } from '../cluster-summary.js';
import { reachabilityProblems } from '../reachability.js';
import { readTimeoutText } from '../verdict.js';
import type { Finding } from './finding.js';

export function checkNodes({ facts, members, agents }: ClusterSummary): Finding {
  const listed = facts.observed?.members;
  const notVoting = facts.desired.filter(
    (node) => listed !== undefined && findMemberEntry(node, listed)?.role !== 'voter',
  );
  const unhealthy = members.filter(({ health }) => health !== 'healthy');
  const disconnected = agents.filter(({ name, connected }) => !connected && isManagedNode(name, facts));
  const affected = [...notVoting, ...unhealthy, ...disconnected].map(({ name }) => name);
  return {
    severity: notVoting.length > 0 || disconnected.length > 0 ? 'degraded' : 'info',
    headline: notVoting.length === 0 ? [] : [`not voting: ${notVoting.map(({ name }) => name).join(', ')}`],
    node: affected.find((node) => facts.cluster.nodeAddresses.some(({ name }) => name === node)),
  };
}

export function checkQuorum({ availability, record, healing }: ClusterSummary): Finding {
  // A restore stops the members on purpose, and the agents do not start them until it is resumed.
  if (availability !== 'noQuorum' || record?.underWay !== undefined) return {};
  // A stalled disk needs no recovery, so its advice comes first.
  const stalls = healing.flatMap(({ node, waiting }) =>
    waiting
      .filter(({ rule }) => rule === 'diskStalled')
      .map(({ evidence }) => adviceForSituation('diskStalled', { node, evidence })),
  );
  const advice = [...stalls, adviceForSituation('quorumLost', { node: 'NODE' })];
  return { next: advice.flatMap((each) => adviceStepTexts(each)) };
}

/** The page shows unreachable agents in its agent table. */
export function checkConnections({ availability, agents, record }: ClusterSummary): Finding {
  return {
    problems: agents
      .filter(({ name, connected }) => !connected && record?.unwanted.includes(name) !== true)
      .map(({ name, state }) => (state.includes(name) ? state : `${name}: ${state}`)),
    next: availability === 'unreachable' ? [readdressAdvice()] : [],
  };
}

export function checkReads({ readsTimeOut }: ClusterSummary): Finding {
  const json = { readsTimeOut };
  return readsTimeOut ? { severity: 'degraded', headline: [readTimeoutText], json } : { json };
}

/** Reports the members that can serve reads but failed the test write. */
export function checkWrites({ facts: { observed } }: ClusterSummary): Finding {
  const failedWrites = (observed?.endpoints ?? []).flatMap(({ name, writeError }) =>
    writeError === undefined ? [] : [{ node: name, kind: writeError.kind, reason: writeError.reason }],
  );
  return {
    severity: failedWrites.length > 0 ? 'degraded' : 'info',
    lines: failedWrites.map(({ node, reason }) => `${node}: writes fail: ${reason}`),
    json: { failedWrites },
    next: failedWrites.some(({ kind }) => kind === 'tooLarge')
      ? [`raise or remove etcd.maxRequestBytes in the topology, then: ${suggestedApplyCommand()}`]
      : [],
    node: failedWrites[0]?.node,
  };
}

export function checkLatency({ slowMembers, latency }: ClusterSummary): Finding {
  const json = { slowMembers, latency };
  const [first, ...others] = slowMembers;
  if (first === undefined) return { json };
  return {
    severity: 'degraded',
    headline: [
      formatSlowness(first.node, first),
      ...(others.length === 0 ? [] : [`also slow: ${others.map(({ node }) => node).join(', ')}`]),
    ],
    lines: others.map((slow) => formatSlowness(slow.node, slow)),
    json,
    node: first.node,
  };
}

export function checkNetwork({ agents, record, reachability, readsTimeOut }: ClusterSummary): Finding {
  const desired = agents.map(({ name }) => name).filter((name) => record?.unwanted.includes(name) !== true);
  return {
    section: 'network',
    // A slow leader makes reads fail on every member, so these lines would blame the followers too.
    lines: readsTimeOut ? [] : reachabilityProblems(desired, reachability),
    json: { sights: reachability },
  };
}
