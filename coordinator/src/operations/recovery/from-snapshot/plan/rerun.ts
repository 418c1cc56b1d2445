/** Decides whether a `restore` begins, resumes or is refused. The data of a restore that has started cannot be changed. */
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import type { UnfinishedOperation } from '../../../../cluster/record/unfinished-restore.js';
import type { ClusterRecord } from '../../../../store/state/records.js';

/** The choices that a restore stores in its audit record. An old-format record (before format 11) has only `alias`. */
export interface OriginalRestoreOptions {
  /** The argument as typed, if it is `latest`, `s3:latest` or `--until`. */
  readonly alias?: string | undefined;
  /** `alias` with an absolute time, as suggested commands repeat it. */
  readonly pinnedAlias?: string | undefined;
  readonly exact?: boolean | undefined;
  readonly restoreUsers?: boolean | undefined;
  readonly restoredRevision?: string | undefined;
  readonly wasAuthEnabled?: boolean | undefined;
  /** Set if the restored cluster enforces other users than the previous one. An undo then brings those back. */
  readonly replacesUsers?: boolean | undefined;
}

export interface InterruptedRestore {
  readonly record: ClusterRecord | undefined;
  /** Undefined if nothing was interrupted. */
  readonly operation: UnfinishedOperation | undefined;
  readonly options: OriginalRestoreOptions;
}

export interface RestoreAttempt {
  readonly dryRun: boolean;
  readonly exact: boolean;
  readonly restoreUsers?: boolean;
  /** See {@link OriginalRestoreOptions.alias}. By now, it may refer to another snapshot or revision. */
  readonly alias?: string | undefined;
  /** Omitted until its checksum is known. */
  readonly snapshot?: { readonly name: string; readonly sha256: string };
}

/**
 * Resumes if the command repeats the interrupted one, and throws Failure if it contradicts it. Call it again after learning
 * more about the snapshot: `begin` means only that nothing is known against it yet.
 */
export function decideRestoreStart(
  { record, operation, options }: InterruptedRestore,
  { dryRun, exact, restoreUsers = false, alias, snapshot }: RestoreAttempt,
): 'begin' | 'resume' {
  if (record?.underWay === undefined || operation === undefined) return 'begin';
  const started =
    record.underWay.kind === 'restore'
      ? (record.edited?.originalSha256 ?? record.underWay.snapshot.sha256)
      : undefined;
  const isSameAlias = alias !== undefined && isSameRecoveryPoint(options, alias);
  if (isSameAlias || (snapshot !== undefined && snapshot.sha256 === started)) {
    if (dryRun) return 'begin';
    requireSameExactFlag(options, exact, operation);
    requireSameUsersFlag(options, restoreUsers, operation);
    return 'resume';
  }
  // `readRecordForRestore` handles the operations that restore the members' own data.
  const { id, kind, title, resume, canUndo } = operation;
  if (snapshot === undefined || started === undefined || ['undo', 'recover', 'readdress'].includes(kind))
    return 'begin';
  throw new Failure({
    exit: 'refused',
    what: `${title} has not finished: operation ${id}`,
    where: [
      `it uses snapshot ${started.slice(0, 12)}, but ${snapshot.name} is ${snapshot.sha256.slice(0, 12)}`,
    ],
    cause: 'a restore must finish with the snapshot that it started with',
    next: `${resume}   # finishes with the original snapshot${canUndo ? `\nto roll back instead: ${coordinator()} restore undo` : ''}`,
  });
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
      `${resume}   # ${started.exact ? 'pause and stop Patroni first, because its previous leader key returns' : 'leaves Patroni paused'}`,
    ].join('\n'),
  });
}

/** The users are already in the snapshot that the operation installs. */
export function requireSameUsersFlag(
  started: OriginalRestoreOptions,
  restoreUsers: boolean,
  { resume, canUndo }: Pick<UnfinishedOperation, 'resume' | 'canUndo'>,
): void {
  if ((started.restoreUsers ?? restoreUsers) === restoreUsers) return;
  throw new Failure({
    exit: 'refused',
    what: `the interrupted operation was started ${started.restoreUsers ? 'with' : 'without'} --restore-users, and can only finish that way`,
    next: [
      ...(canUndo ? [`${coordinator()} restore undo   # rolls back, so that you can start again`] : []),
      resume,
    ].join('\n'),
  });
}

export function isSameRecoveryPoint(started: OriginalRestoreOptions, alias: string): boolean {
  return alias === started.alias || alias === started.pinnedAlias;
}
