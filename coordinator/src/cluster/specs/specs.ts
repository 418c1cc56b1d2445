/**
 * Builds member specs from the topology, the cluster record and the node certificates. The functions are pure, so a
 * resumed bootstrap produces identical specs.
 */
import { createHash } from 'node:crypto';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { ClusterRecord } from '../../store/state/records.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { healingPolicy } from '../../store/topology/schema/healing-settings.js';
import { maintenancePolicy } from '../../store/topology/schema/maintenance-settings.js';
import type { TopologyFile } from '../../store/topology/schema/schema.js';
import { snapshotPolicy } from '../../store/topology/schema/snapshot-settings.js';
import { webhookSettings } from '../../store/topology/schema/webhook-settings.js';
import type { EnrolledIdentity } from '../link/node-records.js';
import { etcdSettingsOf, nodeEtcdTuning } from './plan/tuning.js';

export interface SpecInputs {
  readonly topology: Pick<
    TopologyFile,
    'name' | 'etcd' | 'healing' | 'snapshots' | 'maintenance' | 'webhook'
  >;
  readonly nodeAddresses: readonly NodeAddress[];
  readonly record: Pick<
    ClusterRecord,
    'bootstrapId' | 'token' | 'clusterId' | 'members' | 'etcdVersion' | 'unwanted' | 'replaces'
  > &
    Partial<Pick<ClusterRecord, 'previous' | 'underWay' | 'pinsKeys' | 'rollout' | 'adoption'>>;
  /** The hashes of each enrolled agent's certificate and public key, by node name. */
  readonly certificates: ReadonlyMap<string, EnrolledIdentity>;
}

/**
 * Returns one member spec per node, in topology order. Skips nodes that were removed without ever being enrolled.
 * Throws if any remaining node has no certificate, because its peers would reject its connections.
 */
export function memberSpecs(
  { topology, nodeAddresses: all, record, certificates }: SpecInputs,
  generation: number,
): MemberSpec[] {
  // During an adoption, the agents neither heal nor watch for the agents of nodes that are not taken yet.
  const taken = record.adoption?.stage === 'taking' ? record.adoption.taken : undefined;
  const nodeAddresses = all
    .filter(({ name }) => certificates.has(name) || !record.unwanted.includes(name))
    .filter(({ name }) => taken?.includes(name) ?? true);
  const agents = nodeAddresses.map(({ name, address, agentPort, clientURL, formerClientURL }) => {
    const enrolled = certificates.get(name);
    if (enrolled === undefined) throw new RangeError(`no certificate for ${name}`);
    const { certificateSha256, publicKeySha256 } = enrolled;
    const pins = { certificateSha256, ...(record.pinsKeys === true ? { publicKeySha256 } : {}) };
    const clientURLs = formerClientURL === undefined ? [clientURL] : [clientURL, formerClientURL];
    return { name, address, port: agentPort, ...pins, clientURLs };
  });
  const healing = { ...healingPolicy(topology.healing), ...(taken && { mode: 'watch' as const }) };
  // If a node's address is changing, take its peer URL from the topology rather than the cluster record. The topology
  // and the record are saved separately, so they may disagree after an interruption.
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
      ...etcdSettingsOf(nodeEtcdTuning(topology, record, nodeAddress.name), nodeAddress),
    },
    // List the properties explicitly to keep their order stable. The order affects the digest, and it can differ
    // between a newly created cluster record and one read from disk.
    initialCluster: record.members.map(({ name, memberId, peerURLs }) => ({
      name,
      memberId,
      peerURLs: movingTo(name) ?? peerURLs,
    })),
    agents,
    healing,
    ...(topology.snapshots === undefined ? {} : { snapshots: snapshotPolicy(topology.snapshots) }),
    ...(topology.snapshots?.s3 === undefined ? {} : { s3: topology.snapshots.s3 }),
    ...(topology.maintenance === undefined ? {} : { maintenance: maintenancePolicy(topology.maintenance) }),
    ...(topology.webhook === undefined ? {} : { webhook: webhookSettings(topology.webhook) }),
    unwanted: [...record.unwanted].sort(),
    ...replacesOf(nodeAddress, record),
    ...(record.underWay === undefined ? {} : { hold: record.underWay }),
  }));
}

/**
 * Returns the member spec's `previous` field, which lists the IDs that the cluster had before each restore. If the
 * cluster has never been restored, the field is omitted so that the specs match the digest in the cluster record.
 */
function previousOf({ previous = [] }: SpecInputs['record']): Pick<MemberSpec['cluster'], 'previous'> {
  return previous.length === 0
    ? {}
    : { previous: previous.map(({ bootstrapId, clusterId }) => ({ bootstrapId, clusterId })) };
}

function replacesOf(
  { name }: NodeAddress,
  { replaces }: Pick<ClusterRecord, 'replaces'>,
): Pick<MemberSpec, 'replaces'> {
  const previous = replaces.find(({ node }) => node === name);
  return previous === undefined ? {} : { replaces: previous.memberId };
}

/**
 * Hashes of the member specs, excluding the generation number. The specs need to be sent to the agents again only if
 * the hashes change.
 */
export interface SpecDigests {
  readonly specsSha256: string;
  /** A hash of the etcd settings alone. Policy changes, re-enrolment and member removal do not affect it. */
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
          s3: _s3,
          maintenance: _maintenance,
          webhook: _webhook,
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
