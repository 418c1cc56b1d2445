/** Resolves the options of `data restore` and `data get` to a revision or a file. */

import { fallBackTo } from '@etcd-agent/platform';
import type { CommandContext } from '../../../base/context.js';
import { debugLog } from '../../../base/debug-log.js';
import type { PointInTime } from '../../../base/point-in-time.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { withPointInTimeSnapshot } from '../../backup/history/point-in-time.js';
import {
  checkDatabaseInFile,
  checkDatabaseOnHost,
  type DatabaseFindings,
  formatFindings,
} from '../../backup/snapshots/snapshot-defects.js';
import { withSnapshotArgument } from '../../backup/snapshots/sources/resolve-snapshot.js';
import type { KeyFilter, SnapshotSource } from '../../backup/snapshots/sources/snapshot-source.js';
import { withSelectedKeys } from '../../backup/snapshots/sources/snapshot-source.js';
import type { KeyRestoreSource, RevisionRange } from '../keys/restore-request.js';
import { withDeletedKeysSource } from './deletion-source.js';
import { resolveUncompactedRevision } from './live-revision.js';

export interface SourceOptions {
  readonly from: string | undefined;
  readonly revision: string | undefined;
  readonly until: PointInTime | undefined;
  readonly deleted: RevisionRange | undefined;
  readonly recoveryFile: string | undefined;
  readonly credentialsFile: string | undefined;
}

/** A downloaded file exists only until `use` returns, and may lack the keys that `filter` does not select. */
export async function withKeyRestoreSource<T>(
  context: CommandContext,
  { from, revision, until, deleted, recoveryFile, credentialsFile }: SourceOptions,
  filter: KeyFilter & { readonly prefix: Uint8Array },
  use: (source: KeyRestoreSource) => Promise<T>,
): Promise<T> {
  if (revision !== undefined) return use({ source: { revision } });
  const cluster = await openCluster(context.stateDir);
  const access = { recoveryFile, credentialsFile };
  if (deleted !== undefined)
    return withDeletedKeysSource(
      context,
      cluster,
      { deleted, prefix: filter.prefix, from, ...access },
      (source) => use({ source, deleted }),
    );
  if (until === undefined)
    return withSnapshotArgument(context, cluster, { argument: from!, ...access }, (source) =>
      withSelectedKeys(context, source, filter, async (path) => {
        for (const line of formatFindings(source.name, await checkSource(source, path)))
          context.terminal.show(line);
        return use({ source: { file: source.name, path, ...access } });
      }),
    );
  const live = from === undefined ? await resolveUncompactedRevision(context, cluster, until) : undefined;
  if (live !== undefined) return use({ source: { revision: live.revision }, until: live });
  return withPointInTimeSnapshot(
    context,
    cluster,
    { until, argument: from, option: '--from', ...filter, ...access },
    ({ name, path, ...resolved }) => use({ source: { file: name, path, ...access }, ...resolved }),
  );
}

async function checkSource({ host, defect }: SnapshotSource, path: string): Promise<DatabaseFindings> {
  if (defect !== undefined) return { defect, warnings: [] };
  // A host checks the whole snapshot, of which the file may be an extract.
  if (host !== undefined) return checkDatabaseOnHost(host.link, host.snapshot);
  // The restore itself explains why a file cannot be read.
  return checkDatabaseInFile(path).catch(
    fallBackTo({ defect: undefined, warnings: [] }, debugLog, `cannot check ${path}`),
  );
}
