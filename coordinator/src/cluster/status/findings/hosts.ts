/** Explains why the coordinator cannot use a node's agent. A failed connection is evidence only about its own route. */

import {
  type Action,
  type Actions,
  commandAction,
  conditional,
  editTopology,
  hostCommand,
  type ProblemParts,
  problemOf,
  taskAction,
} from '@etcd-agent/protocol';
import { checkLinkAdvice, checkMtuAdvice } from '../../../base/advice/advice.js';
import { suggestedApplyCommand, suggestedInstallCommand } from '../../../base/advice/apply-commands.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { reenrolAdvice, upgradeOldAgentsCommand } from '../../link/dial-error.js';
import { type ClusterSummary, namesOf } from '../cluster-summary.js';
import { hasHostFault, type NodeState } from '../node-states.js';
import { advisedActions } from './actions.js';
import { isAgentPortBlocked, isHostDown, isReinstalled, type Outage } from './outage.js';
import type { ClusterProblem } from './problem-ids.js';

type Nodes = readonly [NodeState, ...NodeState[]];
type Description = Pick<ProblemParts, 'cause' | 'actions'>;

const descriptions = {
  clusterUnreachable: (): Description => ({
    cause: 'this host cannot reach any node: its own network is down, or all hosts are',
    actions: [
      taskAction([], "repair this host's network, VPN or firewall, or power the hosts on"),
      conditional(
        'if they have new addresses',
        editTopology({ apply: suggestedApplyCommand() }, 'set those'),
      ),
      movedByColleague(),
      conditional('if they are all lost', taskAction([], 'follow docs/guides/lost-cluster.md')),
    ],
  }),
  hostDown: describeHostDown,
  hostReinstalled: (nodes: Nodes, { recovery }: Outage): Description => ({
    cause: 'the agent is not enrolled and etcd is not running, so the host was probably reinstalled',
    actions: recovery === undefined ? replaceHost(nodes[0].name) : [recovery],
  }),
  agentRejected: ([{ failure }]: Nodes): Description => ({
    cause: failure?.cause ?? 'this coordinator cannot use the agent',
    actions: advisedActions(failure?.next ?? `on ${failure?.node}: journalctl -u etcd-agent -n 50`),
  }),
  buildsDiffer: (nodes: Nodes): Description => {
    const versions = [...new Set(nodes.map(({ failure }) => failure?.version))].join(' or ');
    return {
      cause: `etcd-agent ${versions} is too old for this coordinator`,
      actions: advisedActions(upgradeOldAgentsCommand(namesOf(nodes))),
    };
  },
  agentUnresponsive: describeUnresponsiveAgent,
  agentUnreachable: (nodes: Nodes): Description => {
    const [{ failure, reachedBy, agentPort }] = nodes;
    if (failure?.kind === 'unresolved') return descriptions.agentRejected(nodes);
    const evidence =
      reachedBy.length === 0 ? 'etcd responds' : `the agent responds to ${reachedBy.join(', ')}`;
    return {
      cause: `${evidence}, so the network between this host and port ${agentPort} is failing`,
      actions: [taskAction([], checkLinkAdvice('this host', namesOf(nodes).join(', ')))],
    };
  },
  agentPortBlocked: (nodes: Nodes): Description => ({
    cause: `the host is up, because etcd's client port refuses connections, but a firewall blocks the agent's port ${nodes[0].agentPort}; after a boot, etcd waits up to a minute for the other agents`,
    actions: [
      taskAction(namesOf(nodes), `open port ${nodes[0].agentPort} to this host and the other nodes`),
      conditional(
        'to see when that wait ends and how to skip it',
        hostCommand(namesOf(nodes), 'etcd-agent status'),
      ),
    ],
  }),
  agentDown: (nodes: Nodes): Description => ({
    cause: 'etcd-agent is not running, but etcd is',
    actions: [
      ...startAgents(nodes),
      conditional(
        'if it is running',
        taskAction(namesOf(nodes), `open port ${nodes[0].agentPort} to this host`),
      ),
    ],
  }),
};

type HostProblemId = keyof typeof descriptions;

export function findHostProblems(summary: ClusterSummary, outage: Outage): ClusterProblem[] {
  return (Object.keys(descriptions) as HostProblemId[]).flatMap((id) => {
    const [first, ...others] = summary.nodes.filter((node) => hostProblemId(node, summary) === id);
    if (first === undefined) return [];
    const nodes: Nodes = [first, ...others];
    const isServing = nodes.every(({ serves }) => serves) || summary.record === undefined;
    const isUnknown = id === 'agentUnreachable' && summary.hasQuorum;
    return problemOf(id, {
      nodes: namesOf(nodes),
      severity: outage.severity,
      detail: nodes.map(({ failure }) => failure?.what).join('\n'),
      consequence: isServing || isUnknown ? unmanagedConsequence(id) : outage.consequence,
      ...descriptions[id](nodes, outage),
    });
  });
}

function unmanagedConsequence(id: HostProblemId): string {
  return id === 'agentDown'
    ? 'The member serves, but nothing would repair it'
    : 'Commands from this host cannot manage the node';
}

function hostProblemId(
  node: NodeState,
  { availability, nodes, record, facts }: ClusterSummary,
): HostProblemId | undefined {
  const { failure, reachedBy } = node;
  // An agent that cannot observe its host still reports the host's fault.
  if (failure === undefined || hasHostFault(node)) return undefined;
  if (failure.kind === 'stateDamaged')
    return facts.stateDir?.damage === undefined ? 'agentRejected' : undefined;
  if (failure.kind === 'tooOld') return 'buildsDiffer';
  if (failure.kind === 'unresolved') return 'agentUnreachable';
  if (failure.kind === 'slow') return 'agentUnresponsive';
  if (record?.completedAt !== undefined && isReinstalled(node)) return 'hostReinstalled';
  if (failure.kind === 'notEnrolled' || failure.kind === 'other') return 'agentRejected';
  const isSilent = (each: NodeState) =>
    (each.failure?.kind === 'timeout' || each.failure?.kind === 'noRoute') && !isAgentPortBlocked(each);
  if (availability === 'unreachable' && nodes.every(isSilent)) return 'clusterUnreachable';
  // Only a timeout lasts long enough for the peers to have noticed that a host went down.
  if (failure.kind === 'timeout' && reachedBy.length > 0) return 'agentUnreachable';
  if (isAgentPortBlocked(node)) return 'agentPortBlocked';
  if (isHostDown(node)) return 'hostDown';
  return failure.kind === 'refused' ? 'agentDown' : 'agentUnreachable';
}

function movedByColleague(): Action {
  return conditional(
    'if a colleague has moved the cluster',
    advisedActions(refusalAdvice.clusterMoved().next)[0],
  );
}

function describeHostDown(nodes: Nodes, { ifHostsAreLost, severity, isReplaceable }: Outage): Description {
  const names = namesOf(nodes).join(', ');
  const readdress = conditional(
    nodes.length === 1 ? 'if the host has a new address' : 'if the hosts have new addresses',
    editTopology({ apply: suggestedApplyCommand() }, 'correct that'),
  );
  // The command that replaces a host also corrects its address.
  const alternatives = isReplaceable
    ? ifHostsAreLost
    : [
        readdress,
        ...ifHostsAreLost,
        ...(severity === 'critical' && ifHostsAreLost.length === 0 ? [movedByColleague()] : []),
      ];
  if (nodes.every(({ failure }) => failure?.kind === 'refused'))
    return {
      cause: 'the host is up, but etcd-agent is not running and etcd does not respond',
      actions: [...startAgents(nodes), ...alternatives],
    };
  const isDisputed = nodes.some(({ reachedBy }) => reachedBy.length > 0);
  return {
    cause: isDisputed
      ? 'the host has only just gone down, or only this host cannot reach it'
      : 'the host is down, or cut off from the network',
    actions: [taskAction([], `bring ${names} back online`), ...alternatives],
  };
}

function startAgents(nodes: Nodes): Actions {
  const hosts = namesOf(nodes);
  return [
    hostCommand(hosts, 'systemctl start etcd-agent'),
    conditional(
      'if it does not start',
      taskAction(
        hosts,
        'look for a full or read-only disk',
        'journalctl -u etcd-agent -n 5; df --output=avail,iavail /var/lib/etcd-agent',
      ),
    ),
  ];
}

function describeUnresponsiveAgent(nodes: Nodes): Description {
  const [{ reachedBy, address }] = nodes;
  const restart = taskAction(
    namesOf(nodes),
    'reduce the CPU or disk load, or run',
    'systemctl restart etcd-agent',
  );
  const mtu = taskAction([], checkMtuAdvice(address));
  if (reachedBy.length === 0)
    return {
      cause: 'the host is overloaded or frozen, or etcd-agent is hung',
      actions: [restart, conditional('if the agent is fine', mtu)],
    };
  return {
    cause: `the agent responds to ${reachedBy.join(', ')}, so the network from this host probably drops large packets`,
    actions: [mtu, conditional('if they arrive', restart)],
  };
}

function replaceHost(node: string): Actions {
  return [
    commandAction(suggestedInstallCommand()),
    conditional('without ssh', taskAction([], reenrolAdvice(node, ' --replace'))),
  ];
}
