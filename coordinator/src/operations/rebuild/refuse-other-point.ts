/** Once a rebuild's restore has begun, a rerun cannot select other data, so it must not report success for it. */
import { coordinator } from '../../base/advice/coordinator.js';
import { shellWord } from '../../base/advice/shell-word.js';
import { Failure } from '../../base/failure.js';
import { untilAliases } from '../backup/history/point-in-time.js';
import { isSamePoint, requireSameExact, type StartedWith } from '../recovery/from-snapshot/plan/rerun.js';
import { bucketRequest } from './recovery-point.js';
import type { RebuildRequest } from './request.js';

export function rebuildAliases(request: RebuildRequest): ReturnType<typeof untilAliases> {
  return untilAliases(bucketRequest(request, `s3:${request.snapshot}`));
}

export function refuseOtherPoint(started: StartedWith, request: RebuildRequest, isFinished: boolean): void {
  const { snapshot, until, exact, recoveryFile } = request;
  if (!isFinished) requireSameExact(started, exact, false);
  const isDefault = snapshot === 'latest' && until === undefined;
  if ((isFinished && isDefault) || isSamePoint(started, rebuildAliases(request).alias)) return;
  const restored =
    started.restoredRevision === undefined ? 'other data' : `revision ${started.restoredRevision}`;
  const point = until === undefined ? '' : ` --until ${shellWord(until.typed)}`;
  throw new Failure({
    exit: 'refused',
    what: `the cluster ${isFinished ? 'was already rebuilt' : 'is already being rebuilt'} from ${restored}`,
    cause: 'that restore was started with another --from or --until',
    next: [
      ...(isFinished ? [] : [`${coordinator()} restore --resume   # finishes with that data`]),
      `${coordinator()} snapshot list   # choose a snapshot of the lost cluster`,
      `${coordinator()} restore s3:NAME${point} --recovery-file ${shellWord(recoveryFile)}`,
    ].join('\n'),
  });
}
