/**
 * Deletes superseded snapshots that this coordinator saved locally or uploaded to agents. Scheduled snapshots are left
 * alone, because each agent prunes its own.
 */
import { unlink } from 'node:fs/promises';
import { type StoredSnapshot, snapshotsToPrune } from '@etcd-agent/protocol';
import type { CommandContext } from '../../../base/context.js';
import type { AgentResponses } from '../../../cluster/agents/query-agents.js';
import { queryAgents } from '../../../cluster/agents/query-agents.js';
import { toNodeFailure } from '../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { refuseDuringRestore } from '../../../cluster/record/bootstrapped-record.js';
import { openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import {
  type SavedSnapshotEntry,
  savedSnapshots,
  snapshotFileExists,
  updateSnapshotIndex,
} from '../../../store/state/saved-snapshots.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import type { Change } from '../../runner/change.js';

export interface SnapshotPruneRequest {
  readonly keep: number;
  readonly maxAgeMs: number;
}

/** A snapshot to delete, and its location. */
export type PrunedSnapshot =
  | ({ readonly where: 'here' } & SavedSnapshotEntry)
  | ({ readonly where: string; readonly file: string } & StoredSnapshot);

interface Observed
  extends AgentResponses<{ readonly link: NodeLink; readonly snapshots: readonly StoredSnapshot[] }> {
  readonly state: StateDir;
  /** The snapshots that this coordinator saved and that still exist on disk. */
  readonly saved: readonly SavedSnapshotEntry[];
  readonly nowMs: number;
}

export function pruneSnapshotsChange(
  { stateDir }: CommandContext,
  request: SnapshotPruneRequest,
): Change<Observed, readonly PrunedSnapshot[], void> {
  return {
    action: 'snapshot prune',
    interruptsMembers: false,
    excludesMaintenance: false,
    duringAdoption: 'allowed',
    async observe(scope) {
      const cluster = await openCluster(stateDir);
      const { state, nodeAddresses } = cluster;
      // Refuse to prune while a restore is unfinished, because resuming the restore requires its snapshot.
      refuseDuringRestore(await readClusterRecord(state));
      const responses = await queryAgents(await scope.agents(cluster, nodeAddresses), async (link) => ({
        link,
        ...(await link.call('snapshot.list', {})),
      }));
      const notes = await savedSnapshots(state);
      const exists = await Promise.all(notes.map(snapshotFileExists));
      return { ...responses, state, saved: notes.filter((_, at) => exists[at]), nowMs: Date.now() };
    },
    plan: ({ saved, responded, nowMs }) => [
      ...snapshotsToPrune(saved, request, nowMs).map((note) => ({ where: 'here' as const, ...note })),
      ...responded.flatMap(({ nodeAddress, value }) =>
        // Apply the retention rules to all of the agent's snapshots, including scheduled ones, but delete only those
        // that the coordinator uploaded.
        snapshotsToPrune(value.snapshots, request, nowMs)
          .filter(({ origin }) => origin === 'received')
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

const stepOf = ({ where, file }: PrunedSnapshot) => `remove ${where}: ${file}`;

async function remove(snapshot: PrunedSnapshot, { state, responded }: Observed): Promise<void> {
  if ('origin' in snapshot) {
    const { link } = responded.find(({ nodeAddress }) => nodeAddress.name === snapshot.where)!.value;
    await link.call('snapshot.forget', { sha256: snapshot.sha256 }).catch((error: unknown) => {
      throw toNodeFailure(link.nodeAddress, error);
    });
    return;
  }
  await unlink(snapshot.file);
  await updateSnapshotIndex(state, 'coordinator snapshot prune', (notes) =>
    notes.filter(({ file }) => file !== snapshot.file),
  );
}
