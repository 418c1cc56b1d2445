/** Resolves the options of `data restore` to a revision or a file. */
import type { CommandContext } from '../../../base/context.js';
import type { PointInTime } from '../../../base/point-in-time.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { withPointInTimeSnapshot } from '../../backup/history/point-in-time.js';
import { withSnapshotArgument } from '../../backup/snapshots/sources/resolve-snapshot.js';
import type { KeyRestoreSource, RevisionRange } from '../keys/restore-request.js';
import { withDeletedKeysSource } from './deletion-source.js';
import { resolveUncompactedRevision } from './live-revision.js';

interface SourceOptions {
  readonly from: string | undefined;
  readonly revision: string | undefined;
  readonly until: PointInTime | undefined;
  readonly deleted: RevisionRange | undefined;
  readonly recoveryFile: string | undefined;
  readonly credentialsFile: string | undefined;
}

/** A downloaded file exists only until `use` returns, and may lack the keys without the prefix. */
export async function withKeyRestoreSource<T>(
  context: CommandContext,
  { from, revision, until, deleted, recoveryFile, credentialsFile }: SourceOptions,
  prefix: Uint8Array,
  use: (source: KeyRestoreSource) => Promise<T>,
): Promise<T> {
  if (revision !== undefined) return use({ source: { revision } });
  const cluster = await openCluster(context.stateDir);
  const access = { recoveryFile, credentialsFile };
  if (deleted !== undefined)
    return withDeletedKeysSource(context, cluster, { deleted, prefix, from, ...access }, (source) =>
      use({ source, deleted }),
    );
  if (until === undefined)
    return withSnapshotArgument(context, cluster, { argument: from!, ...access }, ({ name, withFile }) =>
      withFile((path) => use({ source: { file: name, path, ...access } })),
    );
  const live = from === undefined ? await resolveUncompactedRevision(context, cluster, until) : undefined;
  if (live !== undefined) return use({ source: { revision: live.revision }, until: live });
  return withPointInTimeSnapshot(
    context,
    cluster,
    { until, argument: from, option: '--from', prefix, ...access },
    ({ name, path, ...resolved }) => use({ source: { file: name, path, ...access }, ...resolved }),
  );
}
