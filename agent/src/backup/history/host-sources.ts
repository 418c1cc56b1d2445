/** Uses the agent's records to tell which of this host's snapshots and data directories belong to a history. */

import { type salvage, zeroedWarnings } from '@etcd-agent/etcd';
import { FileError, ignoreErrors } from '@etcd-agent/platform';
import { describeDefect, historyIdOf, type MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { classifyDataDir } from '../../member/data/data-dir.js';
import { matchInFile, type ZeroedValue } from '../../member/data/zeroed-values.js';
import { findQuarantines } from '../disk-report/disk-report.js';
import type { SnapshotStore } from '../snapshots/snapshot-store.js';
import { listBaseSnapshots } from './base-snapshots.js';
import { clusterIdOfHistory, readBackendIfIntact, type SurveyJob } from './salvage/survey-host.js';

export async function findDataDirectories(
  host: AgentHost,
  spec: MemberSpec,
  history: string,
): Promise<Pick<SurveyJob, 'dataDir' | 'isRecorded' | 'quarantines' | 'memberIds'>> {
  const isCurrent = history === historyIdOf(spec.cluster);
  const { history: finished } = await host.heal.read();
  const journal = await host.heal.journal();
  const memberIds = [spec.memberId, ...spec.initialCluster.map(({ memberId }) => memberId)];
  if (journal?.clusterId === spec.cluster.clusterId) memberIds.push(journal.oldId);
  for (const { oldMemberId, newMemberId } of finished.toReversed())
    if (memberIds.includes(newMemberId)) memberIds.push(oldMemberId);

  const outvoted = [...finished, journal].flatMap((repair) =>
    repair?.rule === 'rejoinHashDiffers' ? repair.quarantines : [],
  );
  const quarantines = (await findQuarantines(host, spec))
    .filter(({ clusterId }) => clusterId === null || clusterId === clusterIdOfHistory(history))
    .map(({ path }) => ({
      path,
      warnings: outvoted.includes(path)
        ? ["it was quarantined because its keys differed from the other members'"]
        : [],
    }));
  const record = await host.store.dataDirRecord();
  const view = await classifyDataDir(host.files, spec.etcd, { record, spec }).catch(ignoreErrors(FileError));
  return {
    dataDir: spec.etcd.dataDir,
    isRecorded: isCurrent && view?.kind === 'ours' && view.bootstrapId === spec.cluster.bootstrapId,
    quarantines,
    memberIds: isCurrent ? memberIds : [],
  };
}

/**
 * Checks the snapshots from the newest to the first sound one. An older one cannot reach further, so it is checked
 * only if it is used.
 * @param isDiscarded whether a snapshot was taken in another history
 */
export async function surveySnapshots(
  { database }: Pick<AgentHost, 'database'>,
  store: SnapshotStore,
  { owner, history, memberIds }: Pick<SurveyJob, 'owner' | 'history' | 'memberIds'>,
  isDiscarded: (takenAt: string) => boolean,
): Promise<{ bases: salvage.SalvageBase[]; problems: string[] }> {
  const markers = await listBaseSnapshots(store);
  const bases: salvage.SalvageBase[] = [];
  const problems: string[] = [];
  for (const { snapshot, mark } of (await store.listWithMarks()).toReversed()) {
    const { name, origin, at, verified } = snapshot;
    const marker = markers.find((each) => each.name === name);
    if (origin !== 'scheduled' || (marker !== undefined && marker.history !== history)) continue;
    // An undo can bring back the history of a discarded snapshot, which must then match the log.
    const isOfHistory = marker !== undefined || !isDiscarded(at);
    if (isOfHistory && bases.length === 0 && mark === undefined && (await store.isIntact(snapshot)))
      await store.check(snapshot, database);
    const defect = await store.markOf(snapshot);
    const backend = defect === undefined ? await readBackendIfIntact(store.pathOf(snapshot)) : undefined;
    if (backend === undefined) {
      problems.push(`${name} ${defect === undefined ? 'is unreadable' : describeDefect(defect)}`);
      continue;
    }
    if (marker === undefined && !backend.members.some(({ id }) => memberIds.includes(id))) continue;
    const index = marker?.index ?? Number(backend.consistentIndex);
    bases.push({
      owner,
      name,
      kind: 'snapshot',
      index,
      term: index === Number(backend.consistentIndex) ? Number(backend.term) : 0,
      revision: Number(backend.revision),
      isOfHistory,
      warnings: verified === null ? ['it has not passed a test restore'] : [],
    });
  }
  return { bases, problems };
}

/** A snapshot's checksum also covers the damage that its member already had. */
export async function withZeroWarnings(
  { files }: Pick<AgentHost, 'files'>,
  store: SnapshotStore,
  bases: readonly salvage.SalvageBase[],
  known: readonly ZeroedValue[],
): Promise<salvage.SalvageBase[]> {
  const unconfirmed = known.filter(({ state }) => state !== 'confirmed');
  const checked: salvage.SalvageBase[] = [];
  for (const base of bases) {
    const matches = await matchInFile(files, store.pathOf(base), unconfirmed);
    const contained = unconfirmed.filter((_, at) => matches[at] === 'same');
    checked.push({ ...base, warnings: [...base.warnings, ...zeroedWarnings(contained)] });
  }
  return checked;
}
