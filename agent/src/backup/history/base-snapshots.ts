/** Records which snapshots the log can be replayed from. */
import { join } from 'node:path';
import { readBackend } from '@etcd-agent/etcd';
import { FileError, type Files, ignoreErrors, linuxFiles } from '@etcd-agent/platform';
import type { StoredSnapshot } from '@etcd-agent/protocol';
import type { SnapshotEntry, SnapshotStore } from '../snapshots/snapshot-store.js';
import { type BaseSnapshot, listDamagedSegments, listDirectory, listHistories } from './archive/layout.js';

/**
 * Returns the snapshot's position in the log.
 * @param appliedIndex an index that the member had applied before the snapshot. The index in the file can be much
 * older, because etcd 3.4 saves it only together with keys.
 */
export async function addBaseSnapshot(
  store: SnapshotStore,
  history: string,
  snapshot: StoredSnapshot,
  appliedIndex: number,
  files: Files = linuxFiles,
): Promise<number> {
  const { consistentIndex, revision } = await readBackend((offset, length) =>
    files.readRange(store.pathOf(snapshot), offset, length),
  );
  const index = Math.max(Number(consistentIndex), appliedIndex);
  await writeBaseMarker(
    store,
    { history, index, revision: Number(revision), sha256: snapshot.sha256 },
    files,
  );
  return index;
}

export async function writeBaseMarker(
  store: SnapshotStore,
  { history, index, revision, sha256 }: Pick<BaseSnapshot, 'history' | 'index' | 'revision' | 'sha256'>,
  files: Files,
): Promise<void> {
  const directory = join(store.logDir, history, 'bases');
  for (const path of [store.logDir, join(store.logDir, history), directory])
    await files.makeDirectory(path, { mode: 0o700 });
  await files.writeAtomic(join(directory, `${index}-${revision}-${sha256}`), '', { mode: 0o600 });
}

/** Lists the bases that a replay may start from, in log order. */
export async function listBaseSnapshots(
  store: SnapshotStore,
  files: Files = linuxFiles,
): Promise<BaseSnapshot[]> {
  return (await listRetainedBases(store, files)).filter(({ isDefective }) => !isDefective);
}

export interface ReplayableArchive {
  readonly logDir: string;
  readonly bases: readonly BaseSnapshot[];
}

/** Lists the archives that continue any of these snapshots, including those of other nodes. This node's comes first. */
export async function listArchives(
  store: SnapshotStore,
  snapshots: readonly SnapshotEntry[],
  files: Files = linuxFiles,
): Promise<ReplayableArchive[]> {
  const archives = [{ logDir: store.logDir, bases: await listBaseSnapshots(store, files) }];
  for (const logDir of await store.layout.otherLogDirs()) {
    // Another cluster's archive may be unreadable.
    const markers = await listMarkers(store, files, logDir, snapshots).catch(ignoreErrors(FileError));
    archives.push({ logDir, bases: basesOf(markers ?? []).filter(({ isDefective }) => !isDefective) });
  }
  return archives.filter(({ bases }) => bases.length > 0);
}

/** Like `listBaseSnapshots`, and includes wrong and damaged snapshots. */
export async function listRetainedBases(
  store: SnapshotStore,
  files: Files = linuxFiles,
): Promise<BaseSnapshot[]> {
  return basesOf(await listMarkers(store, files, store.logDir, await store.listRestorable()));
}

/** Deletes the markers and damaged segments of pruned snapshots, and every history without a snapshot except the one being archived. */
export async function pruneBaseSnapshots(
  store: SnapshotStore,
  archived: string | undefined,
  files: Files = linuxFiles,
): Promise<void> {
  const pruned = join(store.logDir, '.etcd-agent-pruned');
  if (await files.exists(pruned)) await files.removeTree(pruned);
  const markers = await listMarkers(store, files, store.logDir, await store.listRestorable());
  for (const { path, base } of markers) if (base === undefined) await files.remove(path);
  for (const history of await listHistories(store.logDir, files)) {
    const bases = markers.flatMap(({ base }) => (base?.history === history ? [base] : []));
    if (history !== archived && bases.length === 0) {
      await files.move(join(store.logDir, history), pruned);
      await files.removeTree(pruned);
    }
    for (const { path, last } of await listDamagedSegments(store.logDir, history, files))
      if (bases.every(({ index }) => index >= last)) await files.remove(path);
  }
}

interface Marker {
  readonly path: string;
  readonly base: BaseSnapshot | undefined;
}

function basesOf(markers: readonly Marker[]): BaseSnapshot[] {
  return markers.flatMap(({ base }) => base ?? []).sort((a, b) => a.index - b.index);
}

async function listMarkers(
  store: SnapshotStore,
  files: Files,
  logDir: string,
  snapshots: readonly SnapshotEntry[],
): Promise<Marker[]> {
  const perHistory = (await listHistories(logDir, files)).map(async (history) => {
    const directory = join(logDir, history, 'bases');
    return (await listDirectory(directory, files)).map((marker) => {
      const [, index, revision, sha256] = /^(\d+)-(\d+)-(\w+)$/.exec(marker) ?? [];
      const copies = snapshots.filter(({ snapshot }) => snapshot.sha256 === sha256);
      const usable = copies.find(
        ({ snapshot, mark }) => snapshot.origin === 'scheduled' && mark === undefined,
      );
      const found = (usable ?? copies[0])?.snapshot;
      const position = { history, index: Number(index), revision: Number(revision) };
      return {
        path: join(directory, marker),
        base: found && {
          ...position,
          name: found.name,
          sha256: found.sha256,
          at: found.at,
          file: store.pathOf(found),
          isDefective: usable === undefined,
        },
      };
    });
  });
  return (await Promise.all(perHistory)).flat();
}
