/** Asks the agents for the TLS files of the members that are about to be adopted. Changes nothing. */
import { chainToRoot } from '@etcd-agent/pki';
import type { ExistingMember } from '@etcd-agent/protocol';
import { queryAgents } from '../../../cluster/agents/query-agents.js';
import { combineNodeFailures } from '../../../cluster/link/connect.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { readAuthority } from '../../../store/ca/signing-authority.js';
import type { AdoptedPkiFacts } from './plan/pki-facts.js';

export async function observeAdoptedPki(
  { state, topology }: Pick<Cluster, 'state' | 'topology'>,
  links: readonly NodeLink[],
): Promise<AdoptedPkiFacts> {
  const now = new Date();
  const { responded, unreachable } = await queryAgents({ links, failures: [] }, (link) =>
    link.call('pki.existing', existingMemberOf(link)),
  );
  if (unreachable.length > 0) throw combineNodeFailures(unreachable);
  const signing = async (name: 'etcd' | 'peer') =>
    chainToRoot((await readAuthority(state, name, now)).known).join('');
  return {
    nodes: responded.map(({ nodeAddress, value }) => ({ nodeAddress, tls: value })),
    signing: { etcd: await signing('etcd'), peer: await signing('peer') },
    own: topology.pkiSettings.own ?? {},
    now,
  };
}

export function existingMemberOf({ nodeAddress: { peerAddress, peerPort } }: NodeLink): ExistingMember {
  return { peerAddress, peerPort };
}
