/** Joins what etcd, the agents and the coordinator's own connections show about each node. This module has no side effects. */

import {
  conditionOf,
  conditions,
  degradesCluster,
  nodesWithRepeatedOutages,
  problemCatalog,
  problemIdOf,
  type WaitReason,
} from '@etcd-agent/protocol';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { findMemberEntry } from '../members/plan/member-states.js';
import type { EndpointView } from '../members/probe-members.js';
import type { ClusterStatusInputs } from './gather.js';
import type { AgentFailure, AgentReport } from './gather-agents.js';

export interface NodeState extends NodeAddress {
  readonly endpoint: EndpointView | undefined;
  /** Exactly one of `report` and `failure` is set. */
  readonly report: AgentReport | undefined;
  readonly failure: AgentFailure | undefined;
  /** Whether the member serves linearizable reads, to the coordinator or to an agent. */
  readonly serves: boolean;
  /** False only if etcd's member list shows otherwise. */
  readonly isVoter: boolean;
  /** The other nodes whose agents reach this node's agent. */
  readonly reachedBy: readonly string[];
  /** The agent's waits, without those that the coordinator has just seen refuted. */
  readonly waits: readonly WaitReason[];
}

/** Excludes the nodes that an operator has removed, or that an adoption has not taken yet. */
export function nodeStates(facts: ClusterStatusInputs, isFull: boolean): NodeState[] {
  const { desired, observed, agents, agentReads = [] } = facts;
  const sights = agents.reports.flatMap(
    ({ node: by, view }) => view?.sights.map((sight) => ({ by, ...sight })) ?? [],
  );
  const nodes = desired.map((address) => {
    const { name } = address;
    const endpoint = observed?.endpoints.find((each) => each.name === name);
    const failure = agents.failures.find(({ node }) => node === name);
    const seen = sights.filter(({ node }) => node === name);
    return {
      ...address,
      endpoint,
      report: agents.reports.find(({ node }) => node === name),
      failure,
      serves: endpoint?.health.kind === 'healthy' || agentReads.includes(name),
      isVoter:
        observed?.members === undefined || findMemberEntry(address, observed.members)?.role === 'voter',
      reachedBy: seen.filter(({ agent }) => agent === 'up').map(({ by }) => by),
    };
  });
  const commits = observed?.endpoints.some((each) => each.commits) === true;
  const hasQuorum = commits || nodes.some(({ serves }) => serves);
  return nodes.map((node) => {
    // A report can be seconds old.
    const isRefuted = (wait: WaitReason): boolean => {
      if (wait.rule === 'readsTimeOut') return !hasQuorum || (node.serves && !reportsCommits(wait));
      if (wait.rule === 'quorumLost') return node.serves || commits;
      return wait.rule === 'noSpace' && !isFull;
    };
    return {
      ...node,
      waits: (node.report ?? node.failure)?.healing?.waiting.filter((wait) => !isRefuted(wait)) ?? [],
    };
  });
}

export function reportsCommits({ rule, evidence }: WaitReason): boolean {
  return rule === 'readsTimeOut' && evidence?.commits === true;
}

/** False if the agent knows that its etcd is not running. Whatever responds on the member's port is then another program. */
export function mayBeRunning({ report, waits }: NodeState): boolean {
  if (report === undefined) return true;
  const isStarted = ['active', 'activating', 'deactivating', 'unknown'].includes(
    report.observation.service.kind,
  );
  return isStarted && !waits.some(({ cause }) => cause === 'portInUse');
}

/** Applies the table of conditions, from which the alerts and the webhook are derived too. */
export function degradingConditions({ name, waits, report, isVoter }: NodeState) {
  const found = waits
    .filter((wait) => degradesCluster(wait, report?.waitDurations))
    .flatMap((wait) => {
      const others = nodesWithRepeatedOutages([wait]);
      const { severity } = conditionOf(wait);
      return (others.length > 0 ? others : [name]).map((node) => ({
        node,
        name: wait.rule,
        severity,
        reason: wait.reason,
      }));
    });
  // A new node has no spec either, but it has no member yet.
  if (report?.healing?.view.generation !== 0 || !isVoter) return found;
  const { severity } = conditions.specLost;
  return [
    ...found,
    { node: name, name: 'specLost', severity, reason: 'the agent has no member configuration' },
  ];
}

export function hasHostFault({ waits }: NodeState): boolean {
  return waits.some((wait) => problemCatalog[problemIdOf(wait)].group === 'host');
}
