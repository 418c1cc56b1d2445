/** Members that reject each other's certificates look like a lost quorum. Only the agents have peer certificates to check that with. */
import type { Reached } from '../link/connect.js';
import { unlessUnknown } from './agent-level.js';
import { askAgents } from './ask-agents.js';
import type { ClusterView } from './probe-members.js';

/** Adds the handshake failures on the peer ports to a view in which no member is healthy. */
export async function withPeerErrors(view: ClusterView, reached: Reached): Promise<ClusterView> {
  if (view.endpoints.some(({ health }) => health.kind === 'healthy')) return view;
  const { answered } = await askAgents(reached, (link) => unlessUnknown(link.call('pki.peerError', {})));
  const endpoints = view.endpoints.map((each) => {
    const error = answered.find(({ nodeAddress }) => nodeAddress.name === each.name)?.value?.error;
    return error && each.tlsError === undefined ? { ...each, tlsError: `peer port: ${error}` } : each;
  });
  return { ...view, endpoints };
}
