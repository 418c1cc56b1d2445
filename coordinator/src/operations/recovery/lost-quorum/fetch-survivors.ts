/** Copies the survivors' snapshots to `survivors/` in the state directory, after the recovered cluster serves. */

import { ignoreErrors } from '@etcd-agent/platform';
import type { StoredSnapshot } from '@etcd-agent/protocol';
import { formatBytes } from '@etcd-agent/protocol';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { localDisk } from '../../../base/local-disk.js';
import { withAgent } from '../../../cluster/agents/query-agents.js';
import { fetchSnapshot } from '../../../cluster/link/fetch-file.js';
import { withBusyRetry } from '../../../cluster/link/wait-while-busy.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { nodeAddressOf } from '../../../cluster/record/open-cluster.js';
import { clearPendingSurvivors, readPendingSurvivors } from '../../../store/state/recovery-files.js';
import { tryUpdateSnapshotIndex } from '../../../store/state/saved-snapshots.js';
import { readSnapshotBackend } from '../../backup/snapshots/snapshot-file.js';

export type SurvivorCopy = { readonly node: string } & (
  | { readonly kind: 'saved'; readonly file: string }
  | { readonly kind: 'skipped' | 'postponed'; readonly why: string }
);

/** Returns nothing unless the operation is a recovery with pending downloads. A failed download is only reported. */
export async function fetchSurvivorSnapshots(
  { progress, terminal, cancellation }: CommandContext,
  cluster: Cluster,
  operation: string,
): Promise<SurvivorCopy[]> {
  const { state } = cluster;
  const pending = await readPendingSurvivors(state, operation);
  if (pending === undefined) return [];
  terminal.show(
    "The cluster is serving again. To postpone the download of the survivors' snapshots and see the next steps, press Ctrl-C.",
  );
  const copies: SurvivorCopy[] = [];
  await cancellation.abortable(async (signal) => {
    for (const each of pending) {
      const { node } = each;
      if ('problem' in each) {
        copies.push({ node, kind: 'skipped', why: each.problem });
        continue;
      }
      const file = state.file('survivors', operation, `${node}-database.snapshot.db`);
      try {
        await progress.phase(`Download the snapshot of ${node} (${formatBytes(each.snapshot.bytes)})`, () =>
          download(cluster, each, file, signal),
        );
        copies.push({ node, kind: 'saved', file });
      } catch (error) {
        if (!(error instanceof Failure)) throw error;
        // The agent refuses once its disk budget has deleted the snapshot.
        copies.push({
          node,
          kind: error.parts.exit === 'refused' ? 'skipped' : 'postponed',
          why: error.parts.what,
        });
      }
    }
  });
  if (copies.every(({ kind }) => kind !== 'postponed')) await clearPendingSurvivors(state, operation);
  return copies;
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
  // If this fails, `status` lists the copy, and `snapshot prune` deletes it.
  await withAgent(cluster, address, (link) => withBusyRetry(link).call('snapshot.forget', { sha256 })).catch(
    ignoreErrors(Failure),
  );
}
