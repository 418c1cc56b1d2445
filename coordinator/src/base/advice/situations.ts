/**
 * Advice for cluster-wide problems, unreachable agents and similar conditions. For advice on postponed self-healing,
 * see healing/.
 */

import type { AdviceEntry } from './advice-entry.js';
import { suggestedApplyCommand, suggestedStageCommand } from './apply-commands.js';
import { raftBlockedAdvice } from './healing/network-advice.js';
import { coordinator } from './suggested-commands.js';

export type ClusterSituation =
  | 'notBootstrapped'
  | 'specLost'
  | 'agentSilent'
  | 'tlsFailure'
  | 'isolated'
  | 'raftBlocked';

export const situationAdvice: Readonly<Record<ClusterSituation, AdviceEntry>> = {
  notBootstrapped: {
    cause: 'the cluster has not been bootstrapped yet',
    next: () => [suggestedStageCommand('bootstrap')],
  },
  specLost: {
    cause: "the node's agent has lost its configuration, so it neither starts nor repairs the member",
    next: () => [`${suggestedApplyCommand()}   # sends the configuration again`],
  },
  tlsFailure: {
    cause: "the node's agent cannot read from etcd because a certificate has expired or is not trusted",
    next: () => [`${coordinator()} certs renew`],
  },
  isolated: {
    cause: 'the node cannot reach the other members, which still have quorum',
    next: ({ node }) => [
      `on ${node}: check the network and firewall to the other nodes; the member catches up once it is connected`,
    ],
  },
  raftBlocked: raftBlockedAdvice,
  agentSilent: {
    cause: 'the host is down or unreachable, or its agent is not running',
    next: ({ node }) => [
      `on ${node}: systemctl status etcd-agent`,
      hostReinstalledAdvice(node),
      `if the host does not come back: ${coordinator()} member remove ${node}`,
    ],
  },
};

export function hostReinstalledAdvice(node: string): string {
  return `if the host was reinstalled: ${coordinator()} token ${node} --replace, enrol it with that token, then ${suggestedStageCommand('bootstrap')}`;
}
