/**
 * Builds the cluster record for running or undoing a restore. The record describes the target cluster, the previous
 * clusters and the operation in progress. It is written atomically to a single file before any agent is notified.
 */

import { bootstrapMemberId, clusterIdOf } from '@etcd-agent/etcd';
import {
  type ClusterOperation,
  foreignBootstrapId,
  type PreviousCluster,
  previousClustersMax,
  withoutForeignClusters,
} from '@etcd-agent/protocol';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import { system } from '../../../../base/system.js';
import { type AuthRecord, readAuthRecord, saveAuthRecord } from '../../../../cluster/auth/auth-drift.js';
import type { AgentConnections } from '../../../../cluster/link/connect.js';
import { enrolledNodes } from '../../../../cluster/link/node-records.js';
import { recordBackupFileName, saveClusterRecord } from '../../../../cluster/record/cluster-record.js';
import type { Cluster } from '../../../../cluster/record/open-cluster.js';
import { readClusterRecord } from '../../../../cluster/record/open-cluster.js';
import type {
  resumeRecoverCommand,
  resumeRestoreCommand,
} from '../../../../cluster/record/unfinished-restore.js';
import { specDigests } from '../../../../cluster/specs/specs.js';
import { readAuditLog } from '../../../../store/audit/audit-log.js';
import type { ClusterRecord } from '../../../../store/state/records.js';
import { clusterRecordSchema } from '../../../../store/state/records.js';
import type { StateDir } from '../../../../store/state/state-dir.js';
import type { NodeAddress } from '../../../../store/topology/node-addresses.js';
import type { AuditedSteps } from '../../../runner/change.js';
import { unconfirmedAuth } from '../plan/authentication.js';
import type { OriginalRestoreOptions } from '../plan/rerun.js';
import type { RevisionHistory } from '../plan/revisions.js';
import type { Reviewed } from './review.js';

type Undigested = Omit<ClusterRecord, 'generation' | 'specsSha256' | 'settingsSha256'>;

export interface InstallRequest extends Pick<ClusterRecord, 'switchTo' | 'undoes' | 'irreversible'> {
  readonly reviewed: Reviewed;
  /** The current cluster record. */
  readonly before: ClusterRecord;
  /** The initial members. */
  readonly nodes: readonly string[];
  readonly command: typeof resumeRestoreCommand | typeof resumeRecoverCommand;
  /** The oldest etcd version that any participating node will run. */
  readonly etcdVersion: string;
  /** The revision history after the operation. */
  readonly revisions: RevisionHistory;
  readonly bumpRevision: number;
  /** Replaces the stored authentication settings. */
  readonly auth?: AuthRecord | undefined;
  /** The unrelated clusters whose data the operator has agreed to move aside. */
  readonly foreignClusterIds?: readonly string[];
}

/** Stands in until the members are stopped and the real snapshot is taken. No agent can restore it. */
const pendingSnapshot = { sha256: '0'.repeat(64), bytes: 1 };

/**
 * Starts an operation by writing the new cluster record. Keeps a copy of the previous record. Does not notify the
 * agents.
 */
export async function recordOperationStart(
  cluster: Cluster,
  id: string,
  request: InstallRequest,
  { links }: Pick<AgentConnections, 'links'>,
): Promise<ClusterRecord> {
  const { state, topology, nodeAddresses } = cluster;
  const { before } = request;
  const next = await buildRecord(cluster, id, request);
  const names = nodeAddresses.map(({ name }) => name);
  const digests = specDigests({
    topology,
    nodeAddresses,
    record: next,
    certificates: await enrolledNodes(state, names),
  });
  const generation = Math.max(before.generation, ...links.map(({ hello }) => hello.generation)) + 1;
  const record: ClusterRecord = { ...next, ...digests, generation };
  if (before.readdressing !== undefined) await state.write(before.readdressing.topology, 'cluster.yaml');
  await saveClusterRecord(state, record, 'new');
  return record;
}

async function buildRecord(
  { state, nodeAddresses, topology }: Cluster,
  id: string,
  request: InstallRequest,
): Promise<Undigested> {
  const {
    reviewed,
    before,
    nodes,
    command,
    bumpRevision,
    revisions,
    foreignClusterIds,
    auth: _,
    ...stored
  } = request;
  const { highest, raises, repeated = false } = revisions;
  const more = { ...stored, revisions: { highest, raises: [...raises], repeated } };
  const operation = { id, command, nodes: [...nodes] };
  const { data } = reviewed;
  if (data.kind === 'quarantines') {
    const previous = await readRecordBeforeOperation(state, data.of);
    return buildUndoRecord(before, previous, { kind: 'undo', ...operation, of: data.of }, more);
  }
  const { sha256, bytes } = data.kind === 'snapshot' ? data.copy : pendingSnapshot;
  const origin = data.kind === 'snapshot' ? { edited: data.edited } : { readdressing: data.readdressing };
  return buildRestoreRecord(
    before,
    nodeAddresses,
    topology.name,
    { kind: 'restore', ...operation, snapshot: { sha256, bytes, bumpRevision } },
    { ...more, ...origin, previous: previousClustersOf(before, foreignClusterIds) },
  );
}

/**
 * Builds the cluster record for a restore, which creates a new cluster at the same addresses. The new cluster uses the
 * operation ID as its bootstrap ID and gets a new token, so cluster and member IDs are never reused. It starts with the
 * members in `operation.nodes`, and other nodes join later.
 */
function buildRestoreRecord(
  before: ClusterRecord,
  nodeAddresses: readonly NodeAddress[],
  clusterName: string,
  operation: Extract<ClusterOperation, { kind: 'restore' }>,
  more: Pick<
    ClusterRecord,
    'etcdVersion' | 'revisions' | 'undoes' | 'switchTo' | 'readdressing' | 'edited' | 'previous'
  >,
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
function buildUndoRecord(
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
  const known = [...previousClustersOf(before), ...rest.previous].filter(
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
  irreversible: ____,
  ...record
}: ClusterRecord): ClusterRecord {
  return { ...record, previous: withoutForeignClusters(record.previous) };
}

function previousClustersOf(
  { bootstrapId, clusterId, previous }: ClusterRecord,
  foreignIds: readonly string[] = [],
): PreviousCluster[] {
  const foreign = foreignIds.map((id) => ({ bootstrapId: foreignBootstrapId, clusterId: id }));
  return unique([{ bootstrapId, clusterId }, ...foreign, ...withoutForeignClusters(previous)]).slice(
    0,
    previousClustersMax,
  );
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

/** Returns no choices if there is no operation, or if the audit log lacks it. */
export async function readOriginalRestoreOptions(
  state: StateDir,
  operation: string | undefined,
): Promise<OriginalRestoreOptions> {
  if (operation === undefined) return {};
  const { records } = await readAuditLog(state, 'recent');
  return records.find(({ id }) => id === operation)?.before ?? {};
}

/** Precedes the operation, so that a change to the settings is reported even if the command is interrupted. */
export async function recordAuthSettings(
  { state }: Cluster,
  { auth, reviewed: { findings } }: InstallRequest,
  audited: AuditedSteps,
): Promise<void> {
  let record = auth;
  // A recovery leaves the users as they are, but its data can predate `auth enable`.
  if (findings.auth === undefined && findings.isAuthEnabled === false) {
    const stored = await readAuthRecord(state);
    if (stored?.enabled) record = unconfirmedAuth(stored);
  }
  if (record !== undefined)
    await audited.step('record the authentication settings', () => saveAuthRecord(state, record));
}
