/** Produces the result of `status`. The live views use the same function, so they cannot disagree with it. */
import { adviceForSituation, adviceStepTexts } from '../../base/advice/advice.js';
import { nextStep, type OutputNote, withNextStep } from '../../base/advice/next-step.js';
import { refusalAdvice } from '../../base/advice/refusals.js';
import type { CommandView } from '../../base/view.js';
import { readLostClusterRecord } from '../../cluster/record/bootstrapped-record.js';
import type { Cluster } from '../../cluster/record/open-cluster.js';
import {
  type StateBackupStatus,
  stateBackupNotes,
  stateBackupStatus,
} from '../../cluster/status/backups/state-backup.js';
import { type ClusterStatus, clusterStatus } from '../../cluster/status/cluster-status.js';
import { type ClusterStatusInputs, gatherStatus } from '../../cluster/status/gather.js';
import { keyPermissionWarnings } from '../../store/ca/authority.js';
import { statusDocument, statusNotes } from '../output/status.js';

export interface StatusReport {
  readonly facts: ClusterStatusInputs;
  readonly found: ClusterStatus;
  readonly backup: StateBackupStatus | undefined;
  readonly document: NonNullable<CommandView['document']>;
  readonly notes: readonly OutputNote[];
}

export async function statusReport(cluster: Cluster): Promise<StatusReport> {
  const facts = await gatherStatus(cluster);
  const found = clusterStatus(facts);
  const backup = await stateBackupStatus(cluster);
  const isLost = (await readLostClusterRecord(cluster.state)) !== undefined;
  const isRebuilding = isLost && facts.record !== undefined;
  const restore = refusalAdvice.restoreRebuilt({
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
      ...(isLost && !isRebuilding
        ? [`the cluster is being rebuilt; ${refusalAdvice.undoRebuild().next}`]
        : []),
      ...noSpaceNotesIfStale(found, cluster),
      ...(isRebuilding ? [withNextStep('the cluster is being rebuilt', restore.next)] : statusNotes(found)),
      ...(backup === undefined ? [] : stateBackupNotes(backup)),
    ],
  };
}

/** A stale state directory hides all other advice, but the NOSPACE remedy works without a refresh and comes first. */
function noSpaceNotesIfStale({ facts, alarms }: ClusterStatus, { topology }: Cluster): readonly OutputNote[] {
  if (facts.stale === undefined || !alarms.some(({ type }) => type === 'NOSPACE')) return [];
  const evidence = { automatic: topology.maintenance !== undefined };
  const next = adviceStepTexts(adviceForSituation('noSpace', { node: 'NODE', evidence }));
  return ['a NOSPACE alarm is active, so etcd is rejecting writes', ...next.map(nextStep)];
}
