/**
 * Builds member specs from the topology, the cluster record and the node certificates. Pure, so a resumed bootstrap
 * produces identical specs.
 */
import { createHash } from 'node:crypto';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { ClusterRecord } from '../../store/state/records.js';
import { healingPolicy } from '../../store/topology/healing-settings.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import type { TopologyFile } from '../../store/topology/schema.js';
import { snapshotPolicy } from '../../store/topology/snapshot-settings.js';
import type { Enrolled } from '../link/node-records.js';
import { etcdSettingsOf, tuningOfNode } from './plan/tuning.js';

export interface SpecInputs {
  readonly topology: Pick<TopologyFile, 'name' | 'etcd' | 'healing' | 'snapshots'>;
  readonly nodeAddresses: readonly NodeAddress[];
  readonly record: Pick<
    ClusterRecord,
    'bootstrapId' | 'token' | 'clusterId' | 'members' | 'etcdVersion' | 'unwanted' | 'replaces'
  > &
    Partial<Pick<ClusterRecord, 'previous' | 'underWay' | 'pinsKeys' | 'rollout'>>;
  /** Keyed by node name. */
  readonly certificates: ReadonlyMap<string, Enrolled>;
}

/**
 * Returns one spec per node in topology order, skipping unwanted nodes that were never enrolled. Throws if any other
 * node has no certificate, since its peers would reject it.
 */
export function memberSpecs(
  { topology, nodeAddresses: all, record, certificates }: SpecInputs,
  generation: number,
): MemberSpec[] {
  const nodeAddresses = all.filter(({ name }) => certificates.has(name) || !record.unwanted.includes(name));
  const agents = nodeAddresses.map(({ name, address, agentPort, clientURL, formerClientURL }) => {
    const enrolled = certificates.get(name);
    if (enrolled === undefined) throw new RangeError(`no certificate for ${name}`);
    const { certificateSha256, publicKeySha256 } = enrolled;
    const pins = { certificateSha256, ...(record.pinsKeys === true ? { publicKeySha256 } : {}) };
    const clientURLs = formerClientURL === undefined ? [clientURL] : [clientURL, formerClientURL];
    return { name, address, port: agentPort, ...pins, clientURLs };
  });
  const healing = healingPolicy(topology.healing);
  // An address change writes the record and then the topology. If it was interrupted in between, the topology takes
  // precedence.
  const movingTo = (name: string) => {
    const moving = all.find((each) => each.name === name && each.formerClientURL !== undefined);
    return moving && [moving.peerURL];
  };

  return nodeAddresses.map((nodeAddress) => ({
    generation,
    node: nodeAddress.name,
    cluster: {
      name: topology.name,
      bootstrapId: record.bootstrapId,
      token: record.token,
      clusterId: record.clusterId,
      ...previousOf(record),
    },
    memberId: record.members.find(({ name }) => name === nodeAddress.name)!.memberId,
    etcd: {
      version: record.etcdVersion,
      ...etcdSettingsOf(tuningOfNode(topology, record, nodeAddress.name), nodeAddress),
    },
    // List the keys explicitly. Their order affects the digest and can differ between a new record and one read from
    // disk.
    initialCluster: record.members.map(({ name, memberId, peerURLs }) => ({
      name,
      memberId,
      peerURLs: movingTo(name) ?? peerURLs,
    })),
    agents,
    healing,
    ...(topology.snapshots === undefined ? {} : { snapshots: snapshotPolicy(topology.snapshots) }),
    unwanted: [...record.unwanted].sort(),
    ...replacesOf(nodeAddress, record),
    ...(record.underWay === undefined ? {} : { hold: record.underWay }),
  }));
}

/** Omits an empty list, so that clusters that were never restored keep the same specs as in older releases. */
function previousOf({ previous = [] }: SpecInputs['record']): Pick<MemberSpec['cluster'], 'previous'> {
  return previous.length === 0
    ? {}
    : { previous: previous.map(({ bootstrapId, clusterId }) => ({ bootstrapId, clusterId })) };
}

function replacesOf(
  { name }: NodeAddress,
  { replaces }: Pick<ClusterRecord, 'replaces'>,
): Pick<MemberSpec, 'replaces'> {
  const former = replaces.find(({ node }) => node === name);
  return former === undefined ? {} : { replaces: former.memberId };
}

/** Spec digests, excluding the generation. If they are unchanged, nothing needs to be sent. */
export interface SpecDigests {
  readonly specsSha256: string;
  /** Covers only etcd's own settings. Policy changes, re-enrolment and member removal do not affect it. */
  readonly settingsSha256: string;
}

export function specDigests(inputs: SpecInputs): SpecDigests {
  const specs = memberSpecs(inputs, 1);
  return {
    specsSha256: sha256(specs),
    settingsSha256: sha256(
      specs.map(
        ({
          agents: _,
          healing: __,
          snapshots: ___,
          unwanted: ____,
          replaces: _____,
          hold: ______,
          ...settings
        }) => settings,
      ),
    ),
  };
}

function sha256(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex');
}
