/** `coordinator snapshot list`: lists local snapshots, those stored by each agent and those in the bucket. */

import { describeDefect } from '@etcd-agent/protocol';
import { nextStep, type OutputNote, withNextStep } from '../../../base/advice/next-step.js';
import { coordinator, rerunCommand } from '../../../base/advice/suggested-commands.js';
import { warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { localTimeText } from '../../../base/point-in-time.js';
import type { CommandView } from '../../../base/view.js';
import {
  exitCodeForResponses,
  failedAgentNotes,
  queryAgents,
  withAgents,
} from '../../../cluster/agents/query-agents.js';
import { type Cluster, openCluster } from '../../../cluster/record/open-cluster.js';
import { BucketLogArchive } from '../../../operations/backup/history/bucket-log.js';
import { formatWindowStart } from '../../../operations/backup/history/failures.js';
import {
  type ArchiveRange,
  type RecoveryWindow,
  recoveryWindowsOf,
} from '../../../operations/backup/history/plan/recovery-windows.js';
import { queryRecoverableRanges } from '../../../operations/backup/history/replay-on-hosts.js';
import { currentHistoryId } from '../../../operations/backup/history/resolve-recovery-target.js';
import {
  listMarkedSnapshots,
  noMetadataText,
} from '../../../operations/backup/snapshots/snapshot-defects.js';
import {
  type BucketOverview,
  bucketOverview,
  describedSnapshotsMax,
} from '../../../operations/backup/snapshots/sources/bucket-snapshots.js';
import { savedSnapshots, snapshotFileExists } from '../../../store/state/saved-snapshots.js';
import type { CliOptions } from '../../definitions/index.js';
import { renderTable } from '../../output/table.js';
import { snapshotScheduleLines, snapshotTable } from './snapshot-view.js';

export async function snapshotListHandler(
  { stateDir }: CommandContext,
  flags: CliOptions<'snapshot list'>,
): Promise<CommandView> {
  const cluster = await openCluster(stateDir);
  const notes = await savedSnapshots(cluster.state);
  const here = await Promise.all(
    notes.map(async (note) => ({ where: 'here' as const, ...note, there: await snapshotFileExists(note) })),
  );
  const [[{ responded, unreachable }, onHosts], [bucket, inLog]] = await Promise.all([
    withAgents(cluster, cluster.nodeAddresses, (connections) =>
      Promise.all([
        queryAgents(connections, listMarkedSnapshots),
        queryRecoverableRanges({ ...connections, failures: [] }),
      ]),
    ),
    readBucket(cluster, flags.credentialsFile),
  ]);
  const windows = recoveryWindowsOf([...onHosts.ranges, ...inLog.ranges], await currentHistoryId(cluster));
  const problems = [...onHosts.problems, ...inLog.problems];
  const inBucket = bucket?.kind === 'listed' ? bucket.snapshots : [];
  const shown = flags.all ? inBucket : inBucket.slice(0, describedSnapshotsMax);
  const exit = exitCodeForResponses({ responded, unreachable });
  const onNodes = responded.flatMap(({ nodeAddress, value }) =>
    value.snapshots.map((snapshot) => ({ where: nodeAddress.name, ...snapshot })),
  );
  return {
    document: {
      kind: 'SnapshotList',
      here: here.map(({ where: _, ...note }) => note),
      nodes: responded.map(({ nodeAddress, value }) => ({ node: nodeAddress.name, ...value })),
      ...(bucket === undefined ? {} : { s3: bucketDocument(bucket) }),
      recoverable: windows.map(({ from, until, ...window }) => ({
        ...window,
        from: { ...from, revision: String(from.revision) },
        until: { ...until, revision: String(until.revision) },
      })),
    },
    table: [
      snapshotTable(here, onNodes, shown),
      ...(shown.length < inBucket.length
        ? [
            `the bucket has ${inBucket.length - shown.length} older snapshots; to list them: ${rerunCommand('--all')}`,
          ]
        : []),
      ...responded.flatMap(({ nodeAddress, value }) =>
        snapshotScheduleLines(nodeAddress.name, value.schedule),
      ),
      ...(windows.length === 0 ? [] : ['', 'Recoverable with --until:', windowTable(windows)]),
    ].join('\n'),
    exit: exit === 'ok' && (bucket?.kind === 'failed' || problems.length > 0) ? 'degraded' : exit,
    notes: [
      ...failedAgentNotes(unreachable, 'could not be queried'),
      ...bucketNotes(bucket),
      ...onNodes.flatMap(({ where, name, defect }) =>
        defect === null ? [] : [warning('existing', `${where}:${name} ${describeDefect(defect)}`)],
      ),
      ...responded.flatMap(({ nodeAddress, value }) =>
        value.withoutMetadata.map((name) =>
          warning(
            'existing',
            `${nodeAddress.name}:${name} is not listed: ${noMetadataText(value.directory)}`,
          ),
        ),
      ),
      ...problems.map((problem) => warning('unknown', `the recoverable ranges are incomplete: ${problem}`)),
      ...(here.length + onNodes.length + inBucket.length === 0 && unreachable.length === 0
        ? [withNextStep('no snapshots found', `${coordinator()} snapshot save`)]
        : []),
    ],
  };
}

async function readBucket(
  cluster: Cluster,
  credentialsFile: string | undefined,
): Promise<[BucketOverview | undefined, { ranges: ArchiveRange[]; problems: string[] }]> {
  const overview = cluster.topology.snapshots?.s3 && (await bucketOverview(cluster, credentialsFile));
  const hasLog =
    overview?.kind === 'listed' &&
    overview.snapshots.some((each) => each.description?.logIndex !== undefined);
  try {
    const ranges = hasLog
      ? await new BucketLogArchive(overview.bucket, cluster.topology.name).ranges(overview.snapshots)
      : [];
    return [overview, { ranges, problems: [] }];
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return [overview, { ranges: [], problems: [error.parts.what] }];
  }
}

function windowTable(windows: readonly RecoveryWindow[]): string {
  const rows = windows.map(({ where, from, until, current, snapshot }) => [
    where,
    formatWindowStart({ from, until }),
    localTimeText(until.at),
    `${from.revision}-${until.revision}`,
    current ? 'current' : `before a restore; name ${snapshot}`,
  ]);
  return renderTable(['WHERE', 'FROM', 'UNTIL', 'REVISIONS', 'HISTORY'], rows);
}

function bucketDocument(bucket: BucketOverview) {
  return bucket.kind === 'listed'
    ? { destination: bucket.destination, snapshots: bucket.snapshots, error: null }
    : { destination: null, snapshots: null, error: bucket.failure.parts.what };
}

function bucketNotes(bucket: BucketOverview | undefined): OutputNote[] {
  if (bucket?.kind !== 'failed') return [];
  const { what, cause, next } = bucket.failure.parts;
  return [warning('unknown', what), ...(cause ? [`cause: ${cause}`] : []), ...(next ? [nextStep(next)] : [])];
}
