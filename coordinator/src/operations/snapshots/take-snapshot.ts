/** Saves a snapshot of a cluster from the member that it costs least, and has it tried by an agent. */
import { stat } from 'node:fs/promises';
import { basename, dirname, resolve } from 'node:path';
import { sizeText } from '@etcd-agent/protocol';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { byPercent, type Progress } from '../../base/progress.js';
import type { Cluster } from '../../cluster/core/open-cluster.js';
import { readAdminCredentials } from '../../store/ca/authority.js';
import { noteSaved, type SavedSnapshotNote } from '../../store/state/saved-snapshots.js';
import { findSource } from './find-source.js';
import type { Source } from './plan/pick-source.js';
import { saveSnapshot } from './save-snapshot.js';
import { testRestoreOfFile } from './trial-on-agent.js';

/** A note each time that so much more has arrived. */
const percentStep = 10;

export interface WhatToTake {
  /** The file to be; undefined: a name that says what it is, in `directory`. */
  readonly file: string | undefined;
  readonly directory: string;
  /** The node whose member is asked; undefined: the one that it costs least. */
  readonly from: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface Taken extends SavedSnapshotNote {
  readonly source: Source;
  /** Why the state has no note of it; the file is whole all the same. */
  readonly unlisted?: string;
}

/** Throws Failure; nothing of the file is left then. */
export async function takeSnapshot(cluster: Cluster, what: WhatToTake, progress: Progress): Promise<Taken> {
  const source = await findSource(cluster, what.from);
  const { directory, nameOf } = await snapshotTarget(cluster, what);
  const saved = await progress.phase(
    `Saving a snapshot from ${source.name} (${source.role})`,
    async (report) =>
      saveSnapshot({
        endpoint: source.endpoint,
        node: source.name,
        credentials: await readAdminCredentials(cluster.state),
        directory,
        nameOf,
        onProgress: byPercent(percentStep, (percent, total) =>
          report.note(`${percent} % of ${sizeText(total)}`),
        ),
        signal: what.signal,
      }),
  );
  const noted = { ...saved, verified: null };
  return { ...noted, source, ...(await note(cluster, noted)) };
}

/** A trial restore of one that was just taken. Throws Failure; the file stays. */
export async function verifyTaken(cluster: Cluster, taken: Taken, progress: Progress): Promise<Taken> {
  const { on, content } = await testRestoreOfFile(cluster, taken.file, { rather: taken.node }, progress);
  const verified = { at: new Date().toISOString(), on, content };
  const { source, unlisted: _, ...snapshot } = taken;
  return { ...snapshot, source, verified, ...(await note(cluster, { ...snapshot, verified })) };
}

/** Replaces what was known of that file. A state that cannot be written now, on a full disk say, takes no snapshot away. */
async function note(cluster: Cluster, snapshot: SavedSnapshotNote): Promise<Pick<Taken, 'unlisted'>> {
  const unlisted = await noteSaved(cluster.state, 'coordinator snapshot save', (notes) => [
    ...notes.filter(({ file }) => file !== snapshot.file),
    snapshot,
  ]);
  return unlisted === undefined ? {} : { unlisted };
}

/** Throws Failure where the file is there already, or its directory is not. */
export async function snapshotTarget(
  { topology }: Cluster,
  { file, directory }: WhatToTake,
): Promise<{ directory: string; nameOf: (revision: string) => string }> {
  const path = file === undefined ? undefined : resolve(file);
  const [at, nodeAddress] = await Promise.all([
    path === undefined ? undefined : statusOf(path),
    statusOf(path === undefined ? directory : dirname(path)),
  ]);
  // A directory is a place for the name that says what it is.
  if (path !== undefined && at?.isDirectory() === true)
    return { directory: path, nameOf: named(topology.name) };
  if (at !== undefined)
    throw new Failure({
      exit: 'refused',
      what: `${path} is there already; it was left as it is`,
      ...refusals.fileExists(),
    });
  if (nodeAddress?.isDirectory() !== true)
    throw new Failure({
      exit: 'usage',
      what: `there is no directory ${path === undefined ? directory : dirname(path)}`,
      ...refusals.noDirectory(),
    });
  return path === undefined
    ? { directory, nameOf: named(topology.name) }
    : { directory: dirname(path), nameOf: () => basename(path) };
}

function named(cluster: string): (revision: string) => string {
  const time = `${new Date().toISOString().replace(/[-:]|\.\d+/g, '')}`;
  return (revision) => `${cluster}-${time}-rev${revision}.snapshot.db`;
}

function statusOf(path: string) {
  return stat(path).catch(() => undefined);
}
