/** `coordinator snapshot verify`: decides whether an agent or this machine runs the test restore. */

import { ignoreErrors } from '@etcd-agent/platform';
import { nextStep } from '../../base/advice/next-step.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { warning } from '../../base/advice/warning.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { Progress } from '../../base/progress.js';
import type { CommandView } from '../../base/view.js';
import { type Cluster, openCluster } from '../../cluster/record/open-cluster.js';
import { parseSnapshotArgument } from '../../operations/backup/snapshots/sources/plan/snapshot-argument.js';
import { statIfExists } from '../../operations/backup/snapshots/stat-if-exists.js';
import { MissingStateFailure } from '../../store/state/state-dir.js';
import { checksumWarnings, fileDocument, verifyOnCluster } from '../commands/backup/snapshot-verify.js';
import { untestedSnapshotText, verifiedSnapshotText } from '../commands/backup/snapshot-view.js';
import type { CliOptions } from '../definitions/index.js';

export async function snapshotVerifyHandler(
  context: CommandContext,
  options: CliOptions<'snapshot verify'>,
): Promise<CommandView> {
  const { progress } = context;
  const { argument = '', until, etcd } = options;
  if (argument === '' && until === undefined)
    throw new Failure({
      exit: 'usage',
      what: 'specify a snapshot, --until or both',
      next: `${coordinator()} snapshot list`,
    });
  const cluster = await clusterToTestOn(context, options);
  if (cluster === undefined) return verifyOnThisMachine(argument, etcd, progress);
  return verifyOnCluster(context, cluster, options);
}

/** Returns undefined if this machine runs the test restore. A state directory that the user named must exist. */
async function clusterToTestOn(
  context: CommandContext,
  { argument = '', on, until, etcd }: CliOptions<'snapshot verify'>,
): Promise<Cluster | undefined> {
  const isFile =
    parseSnapshotArgument(argument, []).kind === 'file' || (await statIfExists(argument)) !== undefined;
  const needsCluster = !isFile || on !== undefined || until !== undefined;
  if (etcd === undefined) {
    if (needsCluster || context.isStateDirExplicit) return openCluster(context.stateDir);
    return openCluster(context.stateDir).catch(ignoreErrors(MissingStateFailure));
  }
  if (needsCluster)
    throw new Failure({
      exit: 'usage',
      what: '--etcd applies only to a local file, without --on or --until',
    });
  if (context.isStateDirExplicit) await openCluster(context.stateDir);
  return undefined;
}

async function verifyOnThisMachine(
  path: string,
  etcd: string | undefined,
  progress: Progress,
): Promise<CommandView> {
  const { verifyLocally } = await import('./verify-locally.js');
  const result = await verifyLocally(path, etcd, progress);
  const { file } = result;
  const document = { ...fileDocument(file), on: null, ofThisCluster: null };
  if (result.kind === 'tested')
    return {
      document: { ...document, content: result.content },
      table: verifiedSnapshotText(file.path, { ...file, on: 'this machine', content: result.content }),
      notes: checksumWarnings(file),
    };
  const { what, where = [], next } = result.failure.parts;
  return {
    document: { ...document, content: null },
    table: untestedSnapshotText(file),
    exit: 'degraded',
    notes: [
      ...checksumWarnings(file),
      warning('unknown', [`no test restore was run: ${what}`, ...where].join('\n  ')),
      ...(next?.split('\n').map(nextStep) ?? []),
    ],
  };
}
