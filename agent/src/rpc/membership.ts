/** Reports to an agent whether it is still in the topology. This is the only request that a removed node may send. */
import type { Certificate } from '@etcd-agent/pki';
import type { LinkChannel } from '@etcd-agent/platform';
import {
  closeCodes,
  type MembershipReport,
  membershipMethods,
  rpcLimits,
  serveRpc,
} from '@etcd-agent/protocol';
import { isCurrentCertificate } from '../certificates/current-certificate.js';
import type { AgentStore } from '../host/state/store.js';
import { clusterIdsOf } from '../reconciler/retirement/plan/plan-retirement.js';

export interface Peer {
  readonly name: string;
  readonly certificate: Certificate;
}

export function serveMembership(store: AgentStore, channel: LinkChannel, peer: Peer): void {
  // A removed node must not occupy a connection for longer than an unauthenticated client can.
  const deadline = setTimeout(() => channel.close(closeCodes.timeout, ''), rpcLimits.handshakeMsMax);
  channel.onClose(() => clearTimeout(deadline));
  serveRpc(channel, membershipMethods, 'peer', { 'membership.get': () => reportOn(peer, store) }, undefined);
}

async function reportOn({ name, certificate }: Peer, store: AgentStore): Promise<MembershipReport> {
  const spec = (await store.spec()) ?? (await store.retirement())?.spec;
  if (spec === undefined) return { kind: 'unknown' };
  const agent = spec.agents.find((each) => each.name === name);
  // A node has no agent entry before it is enrolled or adopted. An entry with another key is that of a new host.
  const isListed =
    agent === undefined
      ? spec.initialCluster.some((member) => member.name === name)
      : isCurrentCertificate(certificate, agent);
  if (isListed) return { kind: 'listed' };
  return { kind: 'unlisted', generation: spec.generation, clusterIds: clusterIdsOf(spec) };
}
