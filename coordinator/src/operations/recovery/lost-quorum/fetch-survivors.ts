/** Copies the survivors' snapshots to `survivors/` in the state directory, after the recovered cluster serves. */

import { ignoreErrors } from '@etcd-agent/platform';
import type { StoredSnapshot } from '@etcd-agent/protocol';
import { formatBytes } from '@etcd-agent/protocol';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { localDisk } from '../../../base/local-disk.js';
import type { Progress } from '../../../base/progress.js';
import { withAgent } from '../../../cluster/agents/query-agents.js';
import { fetchSnapshot } from '../../../cluster/link/fetch-file.js';
import { withBusyRetry } from '../../../cluster/link/wait-while-busy.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { nodeAddressOf } from '../../../cluster/record/open-cluster.js';
import {
  type ClusterLineage,
  clearPendingSurvivors,
  listPendingSurvivors,
  type SurvivorSnapshot,
} from '../../../store/state/recovery-files.js';
import { tryUpdateSnapshotIndex } from '../../../store/state/saved-snapshots.js';
import { readSnapshotBackend } from '../../backup/snapshots/snapshot-file.js';

export type SurvivorCopy = { readonly node: string } & (
  | { readonly kind: 'saved'; readonly file: string }
  | { readonly kind: 'skipped' | 'postponed'; readonly why: string }
);

/** Also completes the downloads of an earlier recovery. A failed download is only reported. */
export async function fetchSurvivorSnapshots(
  { progress, terminal, cancellation }: CommandContext,
  cluster: Cluster,
  record: ClusterLineage,
): Promise<SurvivorCopy[]> {
  const pending = await listPendingSurvivors(cluster.state, record);
  if (pending.length === 0) return [];
  terminal.show(
    "The cluster is serving again. To postpone the download of the survivors' snapshots and see the next steps, press Ctrl-C.",
  );
  return cancellation.abortable(async (signal) => {
    const all: SurvivorCopy[] = [];
    for (const { operation, survivors } of pending) {
      const copies: SurvivorCopy[] = [];
      for (const each of survivors)
        copies.push(await tryDownload(progress, cluster, operation, each, signal));
      if (copies.every(({ kind }) => kind !== 'postponed'))
        await clearPendingSurvivors(cluster.state, operation);
      all.push(...copies);
    }
    return all;
  });
}

async function tryDownload(
  progress: Progress,
  cluster: Cluster,
  operation: string,
  survivor: SurvivorSnapshot,
  signal: AbortSignal,
): Promise<SurvivorCopy> {
  const { node } = survivor;
  if ('problem' in survivor) return { node, kind: 'skipped', why: survivor.problem };
  const file = cluster.state.file('survivors', operation, `${node}-database.snapshot.db`);
  try {
    await progress.phase(`Download the snapshot of ${node} (${formatBytes(survivor.snapshot.bytes)})`, () =>
      download(cluster, survivor, file, signal),
    );
    return { node, kind: 'saved', file };
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    // The agent refuses if it no longer has the snapshot.
    const isGone = error.parts.exit === 'refused' || !cluster.nodeAddresses.some(({ name }) => name === node);
    return { node, kind: isGone ? 'skipped' : 'postponed', why: error.parts.what };
  }
}

async function download(
  cluster: Cluster,
  { node, snapshot }: { readonly node: string; readonly snapshot: StoredSnapshot },
  file: string,
  signal: AbortSignal,
): Promise<void> {
  const { sha256, bytes, at } = snapshot;
  const address = nodeAddressOf(cluster, node, 'recover --from');
  if (!(await localDisk.files.exists(file)))
    await withAgent(cluster, address, (link) => fetchSnapshot(link, sha256, file, { signal }));
  const { revision } = await readSnapshotBackend(file);
  await tryUpdateSnapshotIndex(cluster.state, 'coordinator recover', (notes) => [
    ...notes.filter((note) => note.file !== file),
    { file, node, revision, keys: null, bytes, sha256, at, verified: null },
  ]);
  // If this fails, `status` lists the copy, and the next operation releases it.
  await withAgent(cluster, address, (link) => withBusyRetry(link).call('snapshot.forget', { sha256 })).catch(
    ignoreErrors(Failure),
  );
}
