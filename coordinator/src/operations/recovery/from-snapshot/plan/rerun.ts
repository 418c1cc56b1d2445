/** Compares a repeated command with the one that started a restore, whose data can no longer be changed. */
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import type { UnfinishedOperation } from '../../../../cluster/record/unfinished-restore.js';

/** The choices that a restore stores in its audit record. Earlier releases stored only `alias`. */
export interface OriginalRestoreOptions {
  /** The argument as typed, if it is `latest`, `s3:latest` or `--until`. */
  readonly alias?: string | undefined;
  /** `alias` with an absolute time, as suggested commands repeat it. */
  readonly pinnedAlias?: string | undefined;
  readonly exact?: boolean | undefined;
  readonly restoredRevision?: string | undefined;
}

/** An operator who interrupts `--exact` after reading its warning must not get it by repeating the command without it. */
export function requireSameExactFlag(
  started: OriginalRestoreOptions,
  exact: boolean,
  { resume, canUndo }: Pick<UnfinishedOperation, 'resume' | 'canUndo'>,
): void {
  if ((started.exact ?? exact) === exact) return;
  throw new Failure({
    exit: 'refused',
    what: `the interrupted operation was started ${started.exact ? 'with' : 'without'} --exact, and can only finish that way`,
    next: [
      ...(canUndo ? [`${coordinator()} restore undo   # rolls back, so that you can start again`] : []),
      `${resume}   # ${started.exact ? 'stop Patroni first, because its previous leader key returns' : 'leaves Patroni paused'}`,
    ].join('\n'),
  });
}

export function isSameRecoveryPoint(started: OriginalRestoreOptions, alias: string): boolean {
  return alias === started.alias || alias === started.pinnedAlias;
}
