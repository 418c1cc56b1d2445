/**
 * Deletes superseded snapshots that this coordinator saved locally or uploaded to agents. Scheduled snapshots are left
 * alone, because each agent prunes its own.
 */
import { unlink } from 'node:fs/promises';
import { sha256OfFile } from '@etcd-agent/platform';
import { type StoredSnapshot, snapshotsToPrune } from '@etcd-agent/protocol';
import type { CommandContext } from '../../../base/context.js';
import { showNotice } from '../../../base/notices.js';
import type { AgentResponses } from '../../../cluster/agents/query-agents.js';
import { queryAgents } from '../../../cluster/agents/query-agents.js';
import { toNodeFailure } from '../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { withBusyRetry } from '../../../cluster/link/wait-while-busy.js';
import { openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { refuseDuringRestore } from '../../../cluster/record/unfinished-restore.js';
import { pendingSurvivorCopies } from '../../../store/state/recovery-files.js';
import {
  type SavedSnapshotEntry,
  savedSnapshots,
  snapshotFileExists,
  updateSnapshotIndex,
} from '../../../store/state/saved-snapshots.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import type { Change } from '../../runner/change.js';
import { type RetentionLimits, savedSnapshotsToPrune } from './plan/saved-retention.js';
import { lastFilesWithout, unsettledValues } from './zeroed-values.js';

/** A snapshot to delete, and its location. */
export type PrunedSnapshot =
  | ({ readonly where: 'here' } & SavedSnapshotEntry)
  | ({ readonly where: string; readonly file: string } & StoredSnapshot);

interface Observed
  extends AgentResponses<{ readonly link: NodeLink; readonly snapshots: readonly StoredSnapshot[] }> {
  readonly state: StateDir;
  /** The snapshots that this coordinator saved and that still exist on disk, except the survivors'. */
  readonly saved: readonly SavedSnapshotEntry[];
  /** The hashes of the snapshots that `recover --resume` has yet to download. */
  readonly pending: readonly string[];
  /** The last saved files without a value that has a zeroed block. */
  readonly kept: readonly string[];
  readonly nowMs: number;
}

export function pruneSnapshotsChange(
  { stateDir }: CommandContext,
  limits: RetentionLimits,
): Change<Observed, readonly PrunedSnapshot[], void> {
  const { keep = Number.POSITIVE_INFINITY, maxAgeMs = Number.POSITIVE_INFINITY } = limits;
  return {
    action: 'snapshot prune',
    interruptsMembers: false,
    excludesMaintenance: false,
    duringAdoption: 'allowed',
    async observe(scope) {
      const cluster = await openCluster(stateDir);
      const { state, nodeAddresses } = cluster;
      const record = await readClusterRecord(state);
      // Refuse to prune while a restore is unfinished, because resuming the restore requires its snapshot.
      await refuseDuringRestore(state, record);
      const survivors = record === undefined ? [] : await pendingSurvivorCopies(state, record);
      const pending = survivors.map(({ sha256 }) => sha256);
      const responses = await queryAgents(await scope.agents(cluster, nodeAddresses), async (link) => ({
        link,
        unsettled: await unsettledValues(link),
        ...(await link.call('snapshot.list', {})),
      }));
      const notes = await savedSnapshots(state);
      const exists = await Promise.all(notes.map(snapshotFileExists));
      // A survivor's snapshot may have writes that no later one has.
      const saved = notes.filter(({ file }, at) => exists[at] && !file.startsWith(state.file('survivors')));
      const nowMs = Date.now();
      const kept = await lastFilesWithout(
        responses.responded.flatMap(({ value }) => value.unsettled),
        saved.filter(({ at }) => nowMs - Date.parse(at) <= maxAgeMs).map(({ file }) => file),
      );
      return { ...responses, state, pending, saved, kept, nowMs };
    },
    plan: ({ saved, kept, responded, pending, nowMs }) => [
      ...savedSnapshotsToPrune(saved, limits, nowMs)
        .filter(({ file }) => !kept.includes(file))
        .map((note) => ({ where: 'here' as const, ...note })),
      ...responded.flatMap(({ nodeAddress, value }) =>
        // Apply the retention rules to all of the agent's snapshots, including scheduled ones, but delete only those
        // that the coordinator uploaded.
        snapshotsToPrune(withTestsOfOtherHosts(value.snapshots, responded), { keep, maxAgeMs }, nowMs)
          .filter(({ origin, sha256 }) => origin === 'received' && !pending.includes(sha256))
          .map((snapshot) => ({ where: nodeAddress.name, file: snapshot.name, ...snapshot })),
      ),
    ],
    outline: (snapshots) => ({
      steps: snapshots.map(stepOf),
      confirmation: {
        question: `Remove ${snapshots.length} ${snapshots.length === 1 ? 'snapshot' : 'snapshots'}?`,
      },
    }),
    async execute(snapshots, observed, operation) {
      for (const snapshot of snapshots)
        await operation.step(stepOf(snapshot), () => remove(snapshot, observed));
    },
  };
}

/** A restore tests only one of the identical copies. */
function withTestsOfOtherHosts(
  snapshots: readonly StoredSnapshot[],
  hosts: Observed['responded'],
): StoredSnapshot[] {
  const tested = hosts.flatMap(({ value }) => value.snapshots).filter(({ verified }) => verified !== null);
  return snapshots.map((snapshot) => ({
    ...snapshot,
    verified: snapshot.verified ?? tested.find(({ sha256 }) => sha256 === snapshot.sha256)?.verified ?? null,
  }));
}

const stepOf = ({ where, file }: PrunedSnapshot) => `remove ${where}: ${file}`;

async function remove(snapshot: PrunedSnapshot, { state, responded }: Observed): Promise<void> {
  if ('origin' in snapshot) {
    const { link } = responded.find(({ nodeAddress }) => nodeAddress.name === snapshot.where)!.value;
    await withBusyRetry(link)
      .call('snapshot.forget', { sha256: snapshot.sha256 })
      .catch((error: unknown) => {
        throw toNodeFailure(link.nodeAddress, error);
      });
    return;
  }
  // Another program may have saved a snapshot under this name, and snapshots often have the same size.
  if ((await sha256OfFile(snapshot.file)) === snapshot.sha256) await unlink(snapshot.file);
  else
    showNotice(
      `kept ${snapshot.file} and removed only its record, because it has changed since it was saved`,
    );
  await updateSnapshotIndex(state, 'coordinator snapshot prune', (notes) =>
    notes.filter(({ file }) => file !== snapshot.file),
  );
}
