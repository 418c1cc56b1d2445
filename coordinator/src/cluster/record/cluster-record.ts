/** Saves the active topology and the cluster record, which stores the IDs, members and configuration generation. */
import { randomBytes, randomUUID } from 'node:crypto';
import { previousClustersMax } from '@etcd-agent/protocol';
import { type ClusterRecord, clusterRecordSchema } from '../../store/state/records.js';
import type { StateDir } from '../../store/state/state-dir.js';
import { expectedEtcdIds } from '../../store/topology/node-addresses.js';
import type { ParsedTopology } from '../../store/topology/read.js';
import { type Cluster, storedCfsslFileName } from './open-cluster.js';

/**
 * Creates the cluster record for a new bootstrap. The bootstrap ID and initial cluster token are random, so etcd
 * generates new member and cluster IDs even if the peer URLs are reused. The caller fills in the record's generation
 * and digest. A cluster that replaces a `lost` one inherits its history.
 */
export function newClusterRecord(
  { topology, nodeAddresses }: Cluster,
  etcdVersion: string,
  lost?: ClusterRecord,
): Omit<ClusterRecord, 'generation' | 'specsSha256'> {
  const token = `${topology.name}-${randomBytes(16).toString('hex')}`;
  return {
    bootstrapId: randomUUID(),
    token,
    ...expectedEtcdIds(nodeAddresses, token),
    etcdVersion,
    unwanted: [],
    replaces: [],
    previous:
      lost === undefined
        ? []
        : [{ bootstrapId: lost.bootstrapId, clusterId: lost.clusterId }, ...lost.previous].slice(
            0,
            previousClustersMax,
          ),
    ...(lost?.revisions && { revisions: lost.revisions }),
    recordedAt: new Date().toISOString(),
  };
}

/**
 * Overwrites the stored cluster record. If `what` is 'new', as in a reset or restore, the previous record is backed up
 * first.
 */
export async function saveClusterRecord(
  state: StateDir,
  record: ClusterRecord,
  what: 'new' | 'next',
): Promise<void> {
  if (what === 'new') {
    const previous = await state.text('bootstrap.json');
    const name =
      record.underWay === undefined
        ? `bootstrap.before-${record.bootstrapId.slice(0, 8)}.json`
        : recordBackupFileName(record.underWay.id);
    if (previous !== undefined) await state.write(previous, name);
  }
  await state.writeJson(record, 'bootstrap.json');
}

/** Returns the name of the file that holds the cluster record as it was before `operation`. */
export function recordBackupFileName(operation: string): string {
  return `bootstrap.before-${operation}.json`;
}

/** Whether the operation follows `rebuild`, so that the hosts have no previous data. */
export async function isOnNewHosts(state: StateDir, operation: string): Promise<boolean> {
  const before = await state.json(clusterRecordSchema, recordBackupFileName(operation));
  return before !== undefined && before.completedAt === undefined;
}

/** Saves the active topology and copies of the cfssl files it references. */
export async function saveTopology(
  state: StateDir,
  { sources }: Pick<ParsedTopology, 'sources'>,
): Promise<void> {
  const { 'cluster.yaml': text, ...cfssl } = Object.fromEntries(sources);
  if (Object.keys(cfssl).length > 0) await state.makeDirectory('cfssl');
  for (const [name, content] of Object.entries(cfssl))
    await state.write(content, 'cfssl', storedCfsslFileName(name));
  // Write this file last, because its presence marks the state directory as complete.
  await state.write(text!, 'cluster.yaml');
}
