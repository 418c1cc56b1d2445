/** Once a rebuild's restore has begun, a rerun cannot select other data, so it must not report success for it. */

import { shellQuote } from '../../base/advice/shell-quote.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { Failure } from '../../base/failure.js';
import type { UnfinishedOperation } from '../../cluster/record/unfinished-restore.js';
import { pointInTimeAuditAliases } from '../backup/history/point-in-time.js';
import {
  isSameRecoveryPoint,
  type OriginalRestoreOptions,
  requireSameExactFlag,
} from '../recovery/from-snapshot/plan/rerun.js';
import { bucketRestoreRequest } from './recovery-point.js';
import type { RebuildRequest } from './request.js';

export function rebuildAuditAliases(request: RebuildRequest): ReturnType<typeof pointInTimeAuditAliases> {
  return pointInTimeAuditAliases(bucketRestoreRequest(request, `s3:${request.snapshot}`));
}

export function refuseOtherRecoveryPoint(
  started: OriginalRestoreOptions,
  request: RebuildRequest,
  {
    isFinished,
    operation,
  }: { readonly isFinished: boolean; readonly operation?: UnfinishedOperation | undefined },
): void {
  const { snapshot, until, exact, recoveryFile } = request;
  if (operation !== undefined) requireSameExactFlag(started, exact, operation);
  const isDefault = snapshot === 'latest' && until === undefined;
  if ((isFinished && isDefault) || isSameRecoveryPoint(started, rebuildAuditAliases(request).alias)) return;
  const restored =
    started.restoredRevision === undefined ? 'other data' : `revision ${started.restoredRevision}`;
  const point = until === undefined ? '' : ` --until ${shellQuote(until.typed)}`;
  throw new Failure({
    exit: 'refused',
    what: `the cluster ${isFinished ? 'was already rebuilt' : 'is already being rebuilt'} from ${restored}`,
    cause: 'that restore was started with another --from or --until',
    next: [
      ...(isFinished ? [] : [`${coordinator()} restore --resume   # finishes with that data`]),
      `${coordinator()} snapshot list   # choose a snapshot of the lost cluster`,
      `${coordinator()} restore s3:NAME${point} --recovery-file ${shellQuote(recoveryFile)}`,
    ].join('\n'),
  });
}
