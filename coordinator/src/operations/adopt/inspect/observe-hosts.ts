/** Asks the agents of a state directory that has not been bootstrapped about the etcd on their hosts. */
import { join } from 'node:path';
import { linuxFiles } from '@etcd-agent/platform';
import type { HostInspection } from '@etcd-agent/protocol';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { queryAgents } from '../../../cluster/agents/query-agents.js';
import { type AgentConnections, connectToNodes } from '../../../cluster/link/connect.js';
import { readJoinToken } from '../../../cluster/link/join-tokens.js';
import { readNodeRecord } from '../../../cluster/link/node-records.js';
import {
  clusterLinkCredentials,
  openCluster,
  readClusterRecord,
} from '../../../cluster/record/open-cluster.js';
import { canonicalAddress } from '../../../store/topology/addresses.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import { summarizeCertificate } from './certificate-facts.js';
import type { EtcdFacts, HostFacts } from './plan/facts.js';

export type HostsObservation =
  | { readonly kind: 'asked'; readonly cluster: string; readonly hosts: readonly HostFacts[] }
  | { readonly kind: 'skipped'; readonly why: string; readonly isStateMissing?: boolean };

/** Like `check`, this completes the enrolment of an agent that has a join token. */
export async function observeHosts({ stateDir, progress }: CommandContext): Promise<HostsObservation> {
  const cluster = await openCluster(stateDir).catch((error: unknown) => {
    if (error instanceof Failure) return error;
    throw error;
  });
  if (cluster instanceof Failure)
    return {
      kind: 'skipped',
      why: cluster.parts.what,
      isStateMissing: !(await linuxFiles.exists(join(stateDir, 'cluster.yaml')).catch(() => true)),
    };
  const { state, topology, nodeAddresses } = cluster;
  if ((await readClusterRecord(state)) !== undefined)
    return { kind: 'skipped', why: `${stateDir} belongs to the bootstrapped cluster ${topology.name}` };
  const records = await Promise.all(
    nodeAddresses.flatMap(({ name }) => [readNodeRecord(state, name), readJoinToken(state, name)]),
  );
  if (records.every((record) => record === undefined))
    return { kind: 'skipped', why: `${stateDir} has no agents yet` };

  const credentials = await clusterLinkCredentials(cluster);
  const connections = await state.whileLocked('coordinator adopt inspect', () =>
    progress.phase('Connect to the agents', () =>
      connectToNodes(nodeAddresses, { state, cluster: topology.name, credentials, mayEnrol: true }),
    ),
  );
  const hosts = await inspectHosts(nodeAddresses, connections).finally(() => {
    for (const link of connections.links) link.close();
  });
  return { kind: 'asked', cluster: topology.name, hosts };
}

export async function inspectHosts(
  nodeAddresses: readonly NodeAddress[],
  connections: AgentConnections,
): Promise<HostFacts[]> {
  const { responded, unreachable } = await queryAgents(connections, (link) => link.call('adopt.inspect', {}));
  return nodeAddresses.map(({ name, peerAddress, peerPort, agentPort }) => {
    const response = responded.find(({ nodeAddress }) => nodeAddress.name === name)?.value;
    const failure = unreachable.find(({ nodeAddress }) => nodeAddress.name === name)?.failure;
    return {
      node: name,
      peerAddress: canonicalAddress(peerAddress),
      peerPort,
      agentPort,
      hostname: response?.hostname ?? null,
      etcds: response?.etcds.map(etcdFacts) ?? [],
      error: failure?.parts.what ?? null,
    };
  });
}

function etcdFacts(etcd: HostInspection['etcds'][number]): EtcdFacts {
  const authorities = etcd.certificates.map(({ pem }) => pem);
  const certificates = etcd.certificates.flatMap(({ setting, path, pem }) => {
    const facts = summarizeCertificate(pem, authorities, new Date());
    return facts === null ? [] : [{ setting, path, ...facts }];
  });
  return { ...etcd, certificates };
}
