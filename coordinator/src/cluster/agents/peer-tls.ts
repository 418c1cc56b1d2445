/**
 * Detects when members reject each other's certificates. Without this check, the problem would look like an ordinary
 * loss of quorum. The check runs on the agents, because the coordinator has no peer certificate.
 */

import type { AgentConnections } from '../link/connect.js';
import type { ClusterView } from '../members/probe-members.js';
import { collectAnswers } from './optional-query.js';

/** If no member is healthy, asks the agents for TLS handshake errors on the peer ports and adds them to `view`. */
export async function withPeerTlsErrors(
  view: ClusterView,
  connections: AgentConnections,
): Promise<ClusterView> {
  if (view.endpoints.some(({ health }) => health.kind === 'healthy')) return view;
  const responded = await collectAnswers(connections.links, "the peer port's TLS errors", (link) =>
    link.call('pki.peerError', {}),
  );
  const endpoints = view.endpoints.map((each) => {
    const error = responded.find(({ nodeAddress }) => nodeAddress.name === each.name)?.value.error;
    return error && each.tlsError === undefined ? { ...each, tlsError: `peer port: ${error}` } : each;
  });
  return { ...view, endpoints };
}
