/**
 * The record of a cluster whose data is being put in another's place. It is one file that is replaced as a whole, on the disk
 * before any agent hears of it: which cluster is to be, what that one was before, and the operation itself.
 */
import { randomBytes } from 'node:crypto';
import { bootstrapMemberId, clusterIdOf } from '@etcd-agent/etcd';
import { type ClusterOperation, type FormerCluster, formerClustersMax } from '@etcd-agent/protocol';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { recordFileBefore } from '../../cluster/core/cluster-record.js';
import { readClusterRecord } from '../../cluster/core/open-cluster.js';
import { type ClusterRecord, clusterRecordSchema } from '../../store/state/records.js';
import type { StateDir } from '../../store/state/state-dir.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';

type Undigested = Omit<ClusterRecord, 'generation' | 'specsSha256' | 'settingsSha256'>;

/**
 * A cluster over the same places with a token of its own, so that its ids are those of no earlier one; `operation.nodes` are its
 * members in the beginning, and the others join it later. Its bootstrap id is the operation's.
 */
export function recordOfRestore(
  before: ClusterRecord,
  nodeAddresses: readonly NodeAddress[],
  clusterName: string,
  operation: Extract<ClusterOperation, { kind: 'restore' }>,
  more: Pick<ClusterRecord, 'etcdVersion' | 'revisions' | 'undoes' | 'switchTo' | 'readdressing'>,
): Undigested {
  const token = `${clusterName}-${randomBytes(16).toString('hex')}`;
  const members = nodeAddresses.map(({ name, peerURL }) => ({
    name,
    peerURLs: [peerURL],
    memberId: bootstrapMemberId([peerURL], token),
  }));
  const first = members.filter(({ name }) => operation.nodes.includes(name));
  return {
    bootstrapId: operation.id,
    token,
    members,
    clusterId: clusterIdOf(first.map(({ memberId }) => memberId)),
    ...more,
    unwanted: before.unwanted,
    // A reinstalled host has no place to take: it begins with the others, or joins as one that was away.
    replaces: [],
    previous: formerOf(before),
    ...pinsOf(before),
    underWay: operation,
    recordedAt: new Date().toISOString(),
    completedAt: before.completedAt ?? new Date().toISOString(),
  };
}

/** The cluster that there was before the restore, with the restored one among its former ones. */
export function recordOfUndo(
  before: ClusterRecord,
  former: ClusterRecord,
  operation: Extract<ClusterOperation, { kind: 'undo' }>,
  more: Pick<ClusterRecord, 'etcdVersion' | 'revisions' | 'switchTo'>,
): Undigested {
  const { generation: _, specsSha256: __, settingsSha256: ___, rollout: ____, ...rest } = endedRecord(former);
  const known = [...formerOf(before), ...former.previous].filter(
    ({ clusterId }) => clusterId !== former.clusterId,
  );
  return {
    ...rest,
    ...more,
    ...pinsOf(before),
    previous: unique(known).slice(0, formerClustersMax),
    underWay: operation,
  };
}

/** Agents whose certificates were renewed since are known by their keys alone. */
function pinsOf({ pinsKeys }: ClusterRecord): Pick<ClusterRecord, 'pinsKeys'> {
  return pinsKeys === undefined ? {} : { pinsKeys };
}

/** The same cluster with nothing under way. */
export function endedRecord({
  underWay: _,
  switchTo: __,
  readdressing: ___,
  ...record
}: ClusterRecord): ClusterRecord {
  return record;
}

function formerOf({ bootstrapId, clusterId, previous }: ClusterRecord): FormerCluster[] {
  return unique([{ bootstrapId, clusterId }, ...previous]).slice(0, formerClustersMax);
}

function unique(clusters: readonly FormerCluster[]): FormerCluster[] {
  return clusters.filter(
    (each, at) => clusters.findIndex(({ clusterId }) => clusterId === each.clusterId) === at,
  );
}

/** The record as it was before that operation. Throws Failure where the state does not have it. */
export async function recordBefore(state: StateDir, operation: string): Promise<ClusterRecord> {
  const record = await state.json(clusterRecordSchema, recordFileBefore(operation));
  if (record !== undefined) return record;
  throw new Failure({
    exit: 'refused',
    what: `this state does not have the record of the cluster before operation ${operation}`,
    where: [state.file(recordFileBefore(operation))],
    ...refusals.noRestoreRecorded(),
  });
}

/** The record, even while an operation is under way. Throws Failure before the bootstrap has finished. */
export async function bootstrappedRecord(state: StateDir): Promise<ClusterRecord> {
  const record = await readClusterRecord(state);
  if (record?.completedAt !== undefined) return record;
  throw new Failure({
    exit: 'failed',
    what: 'this cluster is not bootstrapped yet',
    ...refusals.notBootstrapped(),
  });
}

/** Whether any member of that record has a different peer URL now. */
export function hasMovedSince(
  { members, unwanted }: ClusterRecord,
  nodeAddresses: readonly NodeAddress[],
): boolean {
  return nodeAddresses.some(
    ({ name, peerURL }) =>
      !unwanted.includes(name) && members.some((old) => old.name === name && !old.peerURLs.includes(peerURL)),
  );
}
