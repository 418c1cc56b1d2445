/**
 * The member specs of a bootstrap: what follows from topology, record and the certificates that nodes hold. Pure, so that a
 * resume arrives at the same specs.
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
  /** By node name. */
  readonly certificates: ReadonlyMap<string, Enrolled>;
}

/**
 * One spec per node, in the order of the topology. An unwanted node that was never enrolled has none. Throws if any other node has no
 * certificate, since its agent would be refused by the others.
 */
export function memberSpecs(
  { topology, nodeAddresses: all, record, certificates }: SpecInputs,
  generation: number,
): MemberSpec[] {
  const nodeAddresses = all.filter(({ name }) => certificates.has(name) || !record.unwanted.includes(name));
  const agents = nodeAddresses.map(({ name, address, agentPort, clientURL, formerClientURL }) => {
    const enrolled = certificates.get(name);
    if (enrolled === undefined) throw new RangeError(`no certificate of ${name}`);
    const { certificateSha256, publicKeySha256 } = enrolled;
    const pins = { certificateSha256, ...(record.pinsKeys === true ? { publicKeySha256 } : {}) };
    const clientURLs = formerClientURL === undefined ? [clientURL] : [clientURL, formerClientURL];
    return { name, address, port: agentPort, ...pins, clientURLs };
  });
  const healing = healingPolicy(topology.healing);
  // A move writes the record and then the topology. If it was interrupted in between, the topology decides.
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
    // Spelled out: a record just made and the same one read back may hold their keys in another order, and a digest sees that.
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

/** Left out where there are none, so that the specs of a cluster that was never restored are what they were before restores. */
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

/** Digests of the specs, generation left out: equal digests mean that nothing has to be sent. */
export interface SpecDigests {
  readonly specsSha256: string;
  /** What etcd itself runs with: another policy, or a host enrolled again or not wanted any more, changes nothing of it. */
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
