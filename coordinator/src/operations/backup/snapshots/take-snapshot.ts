/** Saves a snapshot, preferably from a follower, and verifies it with a test restore on an agent. */
import { basename, dirname, resolve } from 'node:path';
import { ignoreErrors } from '@etcd-agent/platform';
import { describeDefect, formatBytes } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import { type Progress, throttleByPercent } from '../../../base/progress.js';
import { system } from '../../../base/system.js';
import { withAgent } from '../../../cluster/agents/query-agents.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import {
  makeSafetySnapshotFolder,
  type SavedSnapshotEntry,
  safetySnapshotFolder,
  tryUpdateSnapshotIndex,
} from '../../../store/state/saved-snapshots.js';
import { findSnapshotSourceMember } from './find-source.js';
import { type SnapshotSourceMember, sourceRoleLabels } from './plan/pick-source.js';
import { saveSnapshot } from './save-snapshot.js';
import { checkDatabaseInFile, type Defect } from './snapshot-defects.js';
import { optimizeScansOf } from './snapshot-file.js';
import { statIfExists } from './stat-if-exists.js';
import { testRestoreFromFile } from './test-restore-on-agent.js';
import { unsettledValues } from './zeroed-values.js';

/** Interval between progress reports, in percentage points. */
const percentStep = 10;

export interface TakeSnapshotRequest {
  /** The output path. Defaults to a generated file name in `directory`. */
  readonly file: string | undefined;
  /** Defaults to a private folder in the state directory. Set it only if saving the file is the command's purpose. */
  readonly directory?: string;
  /** The node to take the snapshot from. Chosen automatically by default. */
  readonly from: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface TakenSnapshot extends SavedSnapshotEntry {
  readonly source: SnapshotSourceMember;
  /** Set if the member's database is damaged. The file is kept, because it may be the last copy. */
  readonly defect?: Defect;
  readonly warnings: readonly string[];
  /** The reason the snapshot could not be recorded in the state directory. The file itself is still valid. */
  readonly unlisted?: string;
}

/** Saves a snapshot and records it in the state directory. On error, removes the partial file and throws Failure. */
export async function takeSnapshot(
  cluster: Cluster,
  what: TakeSnapshotRequest,
  progress: Progress,
): Promise<TakenSnapshot> {
  const source = await findSnapshotSourceMember(cluster, what.from);
  const { directory, nameOf } = await prepareSnapshotDestination(cluster, what);
  const saved = await progress.phase(
    `Save a snapshot from ${source.name} (${sourceRoleLabels[source.role]})`,
    async (report) =>
      saveSnapshot({
        endpoint: source.endpoint,
        node: source.name,
        credentials: await readAdminCredentials(cluster.state),
        directory,
        nameOf,
        onProgress: throttleByPercent(percentStep, (percent, total) =>
          report.note(`${percent}% of ${formatBytes(total)}`),
        ),
        signal: what.signal,
      }),
  );
  const noted = { ...saved, verified: null };
  optimizeScansOf(saved.bytes);
  const { defect, warnings } = await checkDatabaseInFile(saved.file, (found) => {
    const address = cluster.nodeAddresses.find(({ name }) => name === source.name)!;
    // A snapshot does not depend on the agent.
    return withAgent(cluster, address, (link) => unsettledValues(link, found)).catch(() => found);
  });
  return { ...noted, source, warnings, ...(defect && { defect }), ...(await note(cluster, noted)) };
}

/** Runs a test restore of a newly saved snapshot. On error, throws Failure but keeps the file. */
export async function verifyTakenSnapshot(
  cluster: Cluster,
  taken: Omit<TakenSnapshot, 'warnings'> & Partial<Pick<TakenSnapshot, 'warnings'>>,
  progress: Progress,
): Promise<TakenSnapshot> {
  if (taken.defect !== undefined)
    throw new Failure({
      exit: 'failed',
      what: `the database of ${taken.node} ${describeDefect(taken.defect)}`,
      where: [`its snapshot was kept as ${taken.file}`],
      next: `${coordinator()} member replace ${taken.node}   # in a cluster of one member, restore an earlier snapshot instead`,
    });
  const tested = await testRestoreFromFile(cluster, taken.file, { preferred: taken.node }, progress);
  const verified = { at: system.clock.now().toISOString(), on: tested.on, content: tested.content };
  const { source, warnings = tested.warnings, unlisted: _, ...snapshot } = taken;
  return { ...snapshot, source, warnings, verified, ...(await note(cluster, { ...snapshot, verified })) };
}

/**
 * Records the snapshot in the state directory, replacing any entry for the same file. If this fails (for example,
 * because the disk is full), the snapshot file is still kept.
 */
async function note(
  cluster: Cluster,
  snapshot: SavedSnapshotEntry,
): Promise<Pick<TakenSnapshot, 'unlisted'>> {
  const unlisted = await tryUpdateSnapshotIndex(cluster.state, 'coordinator snapshot save', (notes) => [
    ...notes.filter(({ file }) => file !== snapshot.file),
    snapshot,
  ]);
  return unlisted === undefined ? {} : { unlisted };
}

interface SnapshotDestination {
  readonly directory: string;
  readonly nameOf: (revision: string) => string;
}

/** Like `resolveSnapshotDestination`, but also creates the default directory. */
export async function prepareSnapshotDestination(
  cluster: Cluster,
  request: TakeSnapshotRequest,
): Promise<SnapshotDestination> {
  if (request.file === undefined && request.directory === undefined)
    await makeSafetySnapshotFolder(cluster.state);
  return resolveSnapshotDestination(cluster, request);
}

/** Determines where to save the snapshot. Throws Failure if the file already exists or its directory is missing. */
export async function resolveSnapshotDestination(
  { topology, state }: Cluster,
  { file, directory: requested }: TakeSnapshotRequest,
): Promise<SnapshotDestination> {
  const path = file === undefined ? undefined : resolve(file);
  const directory = path === undefined ? requested : dirname(path);
  if (directory === undefined)
    return { directory: state.file(safetySnapshotFolder), nameOf: named(topology.name) };
  const [at, status] = await Promise.all([
    // If only the file is inaccessible, writing it reports the error.
    path === undefined ? undefined : statIfExists(path).catch(ignoreErrors(Failure)),
    statIfExists(directory),
  ]);
  // If the path is a directory, save the snapshot there under a generated name.
  if (path !== undefined && at?.isDirectory() === true)
    return { directory: path, nameOf: named(topology.name) };
  if (at !== undefined)
    throw new Failure({
      exit: 'refused',
      what: `${path} already exists and was not overwritten`,
      ...refusalAdvice.fileExists(),
    });
  if (status?.isDirectory() !== true)
    throw new Failure({
      exit: 'usage',
      what: `no such directory: ${directory}`,
      ...refusalAdvice.noDirectory(),
    });
  return { directory, nameOf: path === undefined ? named(topology.name) : () => basename(path) };
}

function named(cluster: string): (revision: string) => string {
  const time = `${system.clock
    .now()
    .toISOString()
    .replace(/[-:]|\.\d+/g, '')}`;
  return (revision) => `${cluster}-${time}-rev${revision}.snapshot.db`;
}
