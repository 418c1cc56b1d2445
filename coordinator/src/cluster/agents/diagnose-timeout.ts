/** Compares the coordinator's failure to connect to an agent with what the other agents report. */
import { DialError } from '@etcd-agent/platform';
import type { PeerView } from '@etcd-agent/protocol';
import { checkLinkAdvice, checkMtuAdvice } from '../../base/advice/healing/network-advice.js';
import type { Failure, FailureDetails } from '../../base/failure.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';

/**
 * Describes a connection timeout if the host is evidently running, and returns undefined otherwise. Only a timeout lasts
 * long enough for the peers to have noticed that a host went down.
 */
export function diagnoseTimeout(
  {
    nodeAddress: { name, address },
    failure,
  }: { readonly nodeAddress: NodeAddress; readonly failure: Failure },
  views: readonly PeerView[],
): FailureDetails | undefined {
  const stage = failure.cause instanceof DialError ? failure.cause.stage : undefined;
  const peers = views
    .filter(({ sights }) => sights.some(({ node, agent }) => node === name && agent === 'up'))
    .map(({ node }) => node)
    .join(', ');
  if (peers === '') return stage === 'stalled' ? failure.parts : undefined;
  if (stage === 'stalled')
    return {
      ...failure.parts,
      what: `the agent on ${name} responds to ${peers} and its port is open, but the handshake from this host timed out`,
      cause: 'the network probably drops large packets, because the MTU differs along the path',
      next: checkMtuAdvice(address),
    };
  if (stage !== 'timeout') return undefined;
  return {
    ...failure.parts,
    cause: `the agent responds to ${peers}, so the network between this host and ${name} is failing`,
    next: checkLinkAdvice('this host', name),
  };
}
