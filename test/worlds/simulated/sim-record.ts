/**
 * The simulated coordinator's equivalent of the cluster record: the current cluster, the previous clusters and the
 * operation in progress. Member specs are derived from it.
 */
import { bootstrapMemberId, clusterIdOf, type MemberId } from '@etcd-agent/etcd';
import type { ClusterOperation, MemberSpec, PreviousCluster } from '@etcd-agent/protocol';
import { addressOf } from './sim-identities.js';

export interface SimRecord {
  readonly generation: number;
  readonly bootstrapId: string;
  readonly token: string;
  readonly clusterId: string;
  /** All nodes, including those that were not initial members. */
  readonly members: MemberSpec['initialCluster'];
  readonly unwanted: string[];
  /** Nodes that were added later, each with the member that it replaces. */
  readonly replaces: { readonly node: string; readonly memberId: string }[];
  /** Moving nodes, each with the client URL that it serves until it restarts. */
  readonly moving?: { node: string; clientURL: string }[] | undefined;
  /** The oldest etcd version among the members. */
  readonly version: string;
  readonly heartbeatInterval: number;
  readonly previous: readonly PreviousCluster[];
  readonly underWay: ClusterOperation | undefined;
}

/** Returns the record of a completed bootstrap. */
export function recordOfSpec({ generation, cluster, initialCluster, etcd }: MemberSpec): SimRecord {
  const { bootstrapId, token, clusterId } = cluster;
  return {
    generation,
    bootstrapId,
    token,
    clusterId,
    members: initialCluster,
    ...{
      unwanted: [],
      replaces: [],
      version: etcd.version,
      heartbeatInterval: etcd.heartbeatInterval,
    },
    previous: [],
    underWay: undefined,
  };
}

/** `spec` is any spec of the cluster. It supplies the fields that never change. */
export function specOfRecord(spec: MemberSpec, node: string, record: SimRecord): MemberSpec {
  const { hold: _, replaces: __, ...rest } = spec;
  const { generation, bootstrapId, token, clusterId, members, previous, underWay } = record;
  const { version, heartbeatInterval, unwanted } = record;
  const { memberId, peerURLs } = members.find(({ name }) => name === node)!;
  const clientURLs = peerURLs.map(clientURLOf);
  const replaced = record.replaces.find((each) => each.node === node);
  return {
    ...rest,
    node,
    generation,
    unwanted,
    etcd: {
      ...{ ...spec.etcd, version, heartbeatInterval },
      ...{ listenPeerURLs: peerURLs, initialAdvertisePeerURLs: peerURLs },
      ...{ listenClientURLs: clientURLs, advertiseClientURLs: clientURLs },
    },
    agents: members.map((member) => ({
      ...{ name: member.name, address: addressOf(member.name), port: 2400 },
      clientURLs: [
        ...member.peerURLs.map(clientURLOf),
        ...(record.moving ?? []).flatMap(({ node, clientURL }) => (node === member.name ? [clientURL] : [])),
      ],
      certificateSha256: '0'.repeat(64),
    })),
    cluster: {
      name: spec.cluster.name,
      bootstrapId,
      token,
      clusterId,
      ...(previous.length === 0 ? {} : { previous: [...previous] }),
    },
    memberId,
    initialCluster: members,
    ...(underWay === undefined ? {} : { hold: underWay }),
    ...(replaced === undefined ? {} : { replaces: replaced.memberId }),
  };
}

export function peerURLAt(address: string): string {
  return `https://${address}:2380`;
}

export function clientURLAt(address: string): string {
  return clientURLOf(peerURLAt(address));
}

function clientURLOf(peerURL: string): string {
  return peerURL.replace(/:2380$/, ':2379');
}

/** Returns the record of a new cluster with the operation's nodes and a new token. */
export function restored(
  before: SimRecord,
  operation: Extract<ClusterOperation, { kind: 'restore' }>,
  token: string,
  generation: number,
): SimRecord {
  const members = before.members.map(({ name, peerURLs }) => ({
    name,
    peerURLs,
    memberId: bootstrapMemberId(peerURLs, token),
  }));
  const first = members.filter(({ name }) => operation.nodes.includes(name));
  return {
    ...{ ...before, replaces: [] },
    generation,
    bootstrapId: operation.id,
    token,
    clusterId: clusterIdOf(first.map(({ memberId }) => memberId as MemberId)),
    members,
    previous: [previousClusterOf(before), ...before.previous],
    underWay: operation,
  };
}

/** Returns the record of the cluster before the restore, with the abandoned cluster added to `previous`. */
export function undone(
  before: SimRecord,
  former: SimRecord,
  operation: Extract<ClusterOperation, { kind: 'undo' }>,
  generation: number,
): SimRecord {
  const known = [previousClusterOf(before), ...before.previous, ...former.previous];
  const previous = known.filter(
    ({ clusterId }, at) =>
      clusterId !== former.clusterId && known.findIndex((each) => each.clusterId === clusterId) === at,
  );
  return { ...former, generation, previous, underWay: operation };
}

function previousClusterOf({ bootstrapId, clusterId }: SimRecord): PreviousCluster {
  return { bootstrapId, clusterId };
}
