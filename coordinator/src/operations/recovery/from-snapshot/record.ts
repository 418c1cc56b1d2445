/**
 * Builds the cluster record for running or undoing a restore. The record describes the target cluster, the previous
 * clusters and the operation in progress. It is written atomically to a single file before any agent is notified.
 */

import { bootstrapMemberId, clusterIdOf } from '@etcd-agent/etcd';
import { type ClusterOperation, type PreviousCluster, previousClustersMax } from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import { system } from '../../../base/system.js';
import { recordBackupFileName } from '../../../cluster/record/cluster-record.js';
import { readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { readAuditLog } from '../../../store/audit/audit-log.js';
import { type ClusterRecord, clusterRecordSchema } from '../../../store/state/records.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import type { OriginalRestoreOptions } from './plan/rerun.js';

type Undigested = Omit<ClusterRecord, 'generation' | 'specsSha256' | 'settingsSha256'>;

/**
 * Builds the cluster record for a restore, which creates a new cluster at the same addresses. The new cluster uses the
 * operation ID as its bootstrap ID and gets a new token, so cluster and member IDs are never reused. It starts with the
 * members in `operation.nodes`, and other nodes join later.
 */
export function buildRestoreRecord(
  before: ClusterRecord,
  nodeAddresses: readonly NodeAddress[],
  clusterName: string,
  operation: Extract<ClusterOperation, { kind: 'restore' }>,
  more: Pick<ClusterRecord, 'etcdVersion' | 'revisions' | 'undoes' | 'switchTo' | 'readdressing' | 'edited'>,
): Undigested {
  const token = `${clusterName}-${system.randomBytes(16).toString('hex')}`;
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
    // Clear any pending member replacements, because the members they refer to do not exist in the new cluster.
    replaces: [],
    previous: previousClustersOf(before),
    ...pinsOf(before),
    underWay: operation,
    recordedAt: new Date().toISOString(),
    completedAt: before.completedAt ?? new Date().toISOString(),
  };
}

/**
 * Builds the cluster record for undoing a restore. Starts from the pre-restore record and adds the restored cluster to
 * the list of previous clusters.
 */
export function buildUndoRecord(
  before: ClusterRecord,
  previous: ClusterRecord,
  operation: Extract<ClusterOperation, { kind: 'undo' }>,
  more: Pick<ClusterRecord, 'etcdVersion' | 'revisions' | 'switchTo'>,
): Undigested {
  const {
    generation: _,
    specsSha256: __,
    settingsSha256: ___,
    rollout: ____,
    edited: _edited,
    ...rest
  } = withOperationCleared(previous);
  const known = [...previousClustersOf(before), ...previous.previous].filter(
    ({ clusterId }) => clusterId !== previous.clusterId,
  );
  return {
    ...rest,
    ...more,
    ...pinsOf(before),
    previous: unique(known).slice(0, previousClustersMax),
    underWay: operation,
  };
}

/**
 * Carries over the setting that makes agents identify each other by public key. Without it, an agent whose certificate
 * has been renewed would not be recognized.
 */
function pinsOf({ pinsKeys }: ClusterRecord): Pick<ClusterRecord, 'pinsKeys'> {
  return pinsKeys === undefined ? {} : { pinsKeys };
}

export function withOperationCleared({
  underWay: _,
  switchTo: __,
  readdressing: ___,
  ...record
}: ClusterRecord): ClusterRecord {
  return record;
}

function previousClustersOf({ bootstrapId, clusterId, previous }: ClusterRecord): PreviousCluster[] {
  return unique([{ bootstrapId, clusterId }, ...previous]).slice(0, previousClustersMax);
}

function unique(clusters: readonly PreviousCluster[]): PreviousCluster[] {
  return clusters.filter(
    (each, at) => clusters.findIndex(({ clusterId }) => clusterId === each.clusterId) === at,
  );
}

/**
 * Reads the cluster record that was saved before the given operation. Throws Failure if the file is missing from the
 * state directory.
 */
export async function readRecordBeforeOperation(state: StateDir, operation: string): Promise<ClusterRecord> {
  const record = await state.json(clusterRecordSchema, recordBackupFileName(operation));
  if (record !== undefined) return record;
  throw new Failure({
    exit: 'refused',
    what: 'the state directory has no record of a restore that can be undone',
    where: [state.file(recordBackupFileName(operation))],
    cause: 'no restore was run, it has already been undone, or this copy of the state directory predates it',
    next: `${coordinator()} audit list`,
  });
}

/** Reads the cluster record, even if an operation is in progress. Throws Failure if bootstrap has not finished. */
export async function readBootstrappedRecord(state: StateDir): Promise<ClusterRecord> {
  const record = await readClusterRecord(state);
  if (record?.completedAt !== undefined) return record;
  throw new Failure({
    exit: 'failed',
    what: 'this cluster is not bootstrapped yet',
    next: `${coordinator()} bootstrap`,
  });
}

/** Whether any member's peer URL has changed since the cluster record was written. */
export function havePeerURLsChanged(
  { members, unwanted }: ClusterRecord,
  nodeAddresses: readonly NodeAddress[],
): boolean {
  return nodeAddresses.some(
    ({ name, peerURL }) =>
      !unwanted.includes(name) && members.some((old) => old.name === name && !old.peerURLs.includes(peerURL)),
  );
}

/** Returns no choices if there is no operation, or if the audit log lacks it. */
export async function readOriginalRestoreOptions(
  state: StateDir,
  operation: string | undefined,
): Promise<OriginalRestoreOptions> {
  if (operation === undefined) return {};
  const { records } = await readAuditLog(state, 'recent');
  return records.find(({ id }) => id === operation)?.before ?? {};
}
