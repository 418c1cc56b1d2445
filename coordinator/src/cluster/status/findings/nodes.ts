/** Finds the reason that each node does not serve or respond. A node has one such cause, which hides its symptoms. */

import {
  type ClusterContext,
  commandAction,
  conditional,
  describeFindings,
  isFault,
  type MemberFinding,
  problemOf,
  waitAction,
} from '@etcd-agent/protocol';
import { problemOfWait } from '../../../base/advice/advice.js';
import { resendTopologyCommand, suggestedApplyCommand } from '../../../base/advice/apply-commands.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { type ClusterSummary, namesOf } from '../cluster-summary.js';
import type { NodeState } from '../node-states.js';
import { fixLoggedErrorOn } from './actions.js';
import { findHostProblems } from './hosts.js';
import { memberFindings } from './member-findings.js';
import { findUnknownMembers, findWrongPeerUrls } from './membership.js';
import { findBlockedPeerTraffic, findIsolatedMembers, findLinkProblems, isIsolated } from './network.js';
import { assessOutage, type Outage } from './outage.js';
import type { ClusterProblem } from './problem-ids.js';

interface NodeProblems {
  /** Hosts that the coordinator or the other members cannot reach. */
  readonly hosts: readonly ClusterProblem[];
  readonly members: readonly ClusterProblem[];
  /** Problems that usually stop no member. */
  readonly reports: readonly ClusterProblem[];
}

export function findNodeProblems(summary: ClusterSummary): NodeProblems {
  const { nodes, facts, hasQuorum } = summary;
  const findings = nodes.flatMap((node) => memberFindings(node, summary));
  const faults = findings.filter(isFault);
  const outage = assessOutage(summary, faults);
  const context: ClusterContext = {
    coordinator: coordinator(),
    apply: suggestedApplyCommand(),
    canInstall: facts.cluster.topology.etcd.install !== undefined,
    hasQuorum,
    outage: outage.consequence,
    recovery: outage.recovery,
    ...(outage.releasable && { releasable: outage.releasable }),
  };
  const hosts = [...findIsolatedMembers(summary, outage), ...findHostProblems(summary, outage)];
  const explained = [
    ...findUnknownMembers(summary, outage),
    ...findWrongPeerUrls(summary),
    ...findUnconfiguredNodes(summary, outage),
    ...describeFindings(faults, context),
  ];
  const links = findLinkProblems(summary);
  const linkEnds = links.find(({ id }) => id === 'linkDown')?.nodes ?? [];
  const unexplained = nodes.filter(
    (node) => !linkEnds.includes(node.name) && isUnexplained(node, summary, faults),
  );
  return {
    hosts,
    members: [...explained, ...findUnexplained(unexplained, summary, outage, [...hosts, ...explained])],
    reports: [
      ...links,
      ...describeFindings(
        findings.filter(({ group }) => group === 'node'),
        context,
      ),
    ],
  };
}

/** A restore stops the members on purpose, and a TLS failure has its own problem. */
function isUnexplained(node: NodeState, summary: ClusterSummary, faults: readonly MemberFinding[]): boolean {
  const { name, serves, isVoter, report } = node;
  const { facts, trust } = summary;
  if ((serves && isVoter) || report === undefined || isUnconfigured(node)) return false;
  if (
    facts.operation !== undefined ||
    trust.hidesQuorum ||
    trust.tlsFailures.some((each) => each.node === name)
  )
    return false;
  return !isIsolated(node, summary) && !faults.some(({ member }) => member.node === name);
}

function findUnexplained(
  nodes: readonly NodeState[],
  summary: ClusterSummary,
  { severity, consequence, needed }: Outage,
  causes: readonly ClusterProblem[],
): ClusterProblem[] {
  // A slow leader makes reads fail on every member.
  if (summary.readsTimeOut)
    return causes.length > 0 ? [] : [{ ...problemOfWait({ rule: 'readsTimeOut' }), severity }];
  const lackQuorum = !summary.hasQuorum && nodes.length < needed && causes.length > 0;
  if (nodes.length === 0 || lackQuorum) return [];
  const hosts = namesOf(nodes);
  const reasons = nodes.flatMap(({ endpoint }) =>
    endpoint?.health.kind === 'unhealthy' ? endpoint.health.why : [],
  );
  return [
    findBlockedPeerTraffic(nodes, { severity, consequence }) ??
      problemOf('memberUnhealthy', {
        nodes: hosts,
        severity,
        cause: 'etcd does not serve reads: it is starting, or has just hung or been cut off from its peers',
        detail: reasons[0],
        consequence,
        actions: [
          waitAction('the member recovers, or its agent finds the cause, normally within a minute'),
          conditional('if this lasts longer', fixLoggedErrorOn(hosts, summary)),
        ],
      }),
  ];
}

function isUnconfigured({ report }: NodeState): boolean {
  return report?.healing?.view.generation === 0;
}

function findUnconfiguredNodes({ nodes, facts }: ClusterSummary, { severity }: Outage): ClusterProblem[] {
  const affected = nodes.filter(isUnconfigured);
  // Resuming the change configures its nodes.
  if (affected.length === 0 || facts.unfinished !== undefined) return [];
  const storedFile = facts.stateDir?.topologyFile;
  // `apply` also bootstraps a node that has yet to join.
  const isJoining = facts.record?.replaces.some(({ node }) => namesOf(affected).includes(node));
  return [
    problemOf('nodeUnconfigured', {
      nodes: namesOf(affected),
      severity,
      cause: 'the agent has lost its configuration, or has not received one yet',
      consequence: 'It neither starts nor repairs the member',
      actions: [
        commandAction(
          isJoining ? suggestedApplyCommand(storedFile) : resendTopologyCommand(storedFile),
          'sends the configuration',
        ),
      ],
    }),
  ];
}
