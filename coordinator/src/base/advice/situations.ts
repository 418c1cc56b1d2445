/** Advice for what is not a wait of one agent: the cluster as a whole, and nodes whose agents say nothing. */
import { coordinator } from './coordinator.js';
import { bootstrapRefusals } from './refusals/bootstrap.js';
import type { Row } from './row.js';

export type ClusterSituation = 'notBootstrapped' | 'agentSilent' | 'tlsFailure';

export const situationAdvice: Readonly<Record<ClusterSituation, Row>> = {
  notBootstrapped: {
    cause: 'this state has no running cluster yet',
    next: () => [`${coordinator()} bootstrap`],
  },
  tlsFailure: {
    cause: 'its agent cannot read from etcd because a certificate has expired or is not trusted',
    next: () => [`${coordinator()} certs renew`],
  },
  agentSilent: {
    cause: 'its host is off, cut off from the network, or its agent does not run',
    next: ({ node }) => [
      `on ${node}: systemctl status etcd-agent`,
      bootstrapRefusals.hostReinstalled({ node }).next,
      `if it does not come back: ${coordinator()} member remove ${node}`,
    ],
  },
};
