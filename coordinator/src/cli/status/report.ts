/** Produces the result of `status`. The live views use the same function, so they cannot disagree with it. */
import { adviceOn, stepsOf } from '../../base/advice/advice.js';
import { type Note, nextStep, withNextStep } from '../../base/advice/next-step.js';
import { refusals } from '../../base/advice/refusals.js';
import type { View } from '../../base/view.js';
import { readLostCluster } from '../../cluster/record/finished-record.js';
import type { Cluster } from '../../cluster/record/open-cluster.js';
import {
  type StateBackupStatus,
  stateBackupNotes,
  stateBackupStatus,
} from '../../cluster/status/backups/state-backup.js';
import { type ClusterStatus, clusterStatus } from '../../cluster/status/cluster-status.js';
import { gatherStatus, type StatusFacts } from '../../cluster/status/gather.js';
import { keyPermissionWarnings } from '../../store/ca/authority.js';
import { statusDocument, statusNotes } from '../output/status.js';

export interface StatusReport {
  readonly facts: StatusFacts;
  readonly found: ClusterStatus;
  readonly backup: StateBackupStatus | undefined;
  readonly document: NonNullable<View['document']>;
  readonly notes: readonly Note[];
}

export async function statusReport(cluster: Cluster): Promise<StatusReport> {
  const facts = await gatherStatus(cluster);
  const found = clusterStatus(facts);
  const backup = await stateBackupStatus(cluster);
  const isLost = (await readLostCluster(cluster.state)) !== undefined;
  const isRebuilding = isLost && facts.record !== undefined;
  const restore = refusals.restoreRebuilt({
    hasS3: backup !== undefined,
    hasLog: cluster.topology.snapshots?.continuous,
  });
  return {
    facts,
    found,
    backup,
    document: { ...statusDocument(found), stateBackup: backup ?? null },
    notes: [
      ...(await keyPermissionWarnings(cluster.state)),
      ...(isLost && !isRebuilding ? [`the cluster is being rebuilt; ${refusals.undoRebuild().next}`] : []),
      ...noSpaceNotesIfStale(found, cluster),
      ...(isRebuilding ? [withNextStep('the cluster is being rebuilt', restore.next)] : statusNotes(found)),
      ...(backup === undefined ? [] : stateBackupNotes(backup)),
    ],
  };
}

/** A stale state directory hides all other advice, but the NOSPACE remedy works without a refresh and comes first. */
function noSpaceNotesIfStale({ facts, alarms }: ClusterStatus, { topology }: Cluster): readonly Note[] {
  if (facts.stale === undefined || !alarms.some(({ type }) => type === 'NOSPACE')) return [];
  const evidence = { automatic: topology.maintenance !== undefined };
  const next = stepsOf(adviceOn('noSpace', { node: 'NODE', evidence }));
  return ['a NOSPACE alarm is active, so etcd is rejecting writes', ...next.map(nextStep)];
}
