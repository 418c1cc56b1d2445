/** Explains why `data restore` cannot start or continue. */
import { EtcdError } from '@etcd-agent/etcd';
import { dataRestoreCommand, refusalAdvice } from '../../../base/advice/refusals.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator, rerunCommand } from '../../../base/advice/suggested-commands.js';
import type { Remedy } from '../../../base/failure.js';
import { Failure } from '../../../base/failure.js';
import { etcdFailure } from '../../../cluster/members/etcd-failure.js';
import {
  describeRestoreSource,
  formatRevisionRange,
  fullRestoreCommand,
  type KeyRestoreRequest,
  selectedKeysText,
} from './restore-request.js';

/**
 * Converts an error to a Failure that starts with `what`. Unexpected errors are returned unchanged.
 * @param retention the topology's `maintenance.emergencyRetention`
 */
export function keyRestoreFailure(
  error: unknown,
  what: string,
  { prefix, exact, source, deleted }: KeyRestoreRequest,
  retention?: number | 'auto',
): unknown {
  if (!(error instanceof EtcdError && error.kind === 'compacted' && 'revision' in source))
    return keyAccessFailure(error, what);
  // The source revision is never newer than the compared one, so it is always the first to be compacted.
  const advice = deleted
    ? refusalAdvice.comparisonOutdated()
    : revisionCompactedAdvice({ prefix, exact, revision: source.revision, retention });
  return new Failure(
    { exit: 'failed', what: `${what}: revision ${source.revision} has been compacted`, ...advice },
    { cause: error },
  );
}

/** Like `keyRestoreFailure`, for any source. */
export function keyAccessFailure(error: unknown, what: string): unknown {
  const failure = (why: string, advice: Remedy) =>
    new Failure({ exit: 'failed', what: `${what}: ${why}`, ...advice }, { cause: error });
  if (error instanceof Failure)
    return new Failure({ ...error.parts, what: `${what}: ${error.parts.what}` }, { cause: error });
  if (!(error instanceof EtcdError)) return error;
  if (error.kind === 'alarmed')
    return failure(error.reason, {
      cause: 'an alarm is active, so etcd is rejecting writes',
      next: [
        `${coordinator()} alarm list`,
        `for NOSPACE: ${coordinator()} quota set SIZE; ${coordinator()} alarm disarm NOSPACE   # compacting instead would discard the history that --revision reads`,
        `then: ${rerunCommand()}`,
      ].join('\n'),
    });
  if (error.kind !== 'compacted') return etcdFailure(error, what, refusalAdvice.onlyWhenHealthy());
  return failure('the revision of the comparison has been compacted', refusalAdvice.comparisonOutdated());
}

export function refuseFutureRevision(
  { prefix, exact, source, deleted }: KeyRestoreRequest,
  current: string,
): void {
  if (!('revision' in source)) return;
  const revision = deleted?.lastRevision ?? source.revision;
  if (BigInt(revision) <= BigInt(current)) return;
  throw new Failure({
    exit: 'usage',
    what: `revision ${revision} does not exist yet; the cluster is at revision ${current}`,
    next: deleted
      ? listDeletes(prefix)
      : `${dataRestoreCommand(prefix, exact)} --revision N --dry-run   # N is a revision before the keys were deleted or changed`,
  });
}

/** Suggests a dry run with the parent prefix, because `data list` cannot show deleted keys. */
export function noKeysFailure(request: KeyRestoreRequest): Failure {
  const { prefix, deleted } = request;
  if (deleted !== undefined)
    return new Failure({
      exit: 'failed',
      what: `no key${selectedKeysText(request)} was deleted at revision ${formatRevisionRange(deleted)}`,
      next: listDeletes(prefix),
    });
  const parent = prefix.slice(0, prefix.slice(0, -1).lastIndexOf('/') + 1) || '/';
  const command = `${fullRestoreCommand({ ...request, prefix: parent, exact: false, overwrite: false })} --dry-run`;
  return new Failure({
    exit: 'failed',
    what: `${describeRestoreSource(request)} has no keys${selectedKeysText(request)}`,
    ...noKeysInSourceAdvice({ command: parent === prefix || prefix === '' ? undefined : command }),
  });
}

function listDeletes(prefix: string): string {
  return `${coordinator()} data log ${shellQuote(prefix.replace(/^-/, '\\x2d'))}   # lists the deletes and their revisions`;
}

function revisionCompactedAdvice({
  prefix,
  exact,
  revision,
  retention,
}: {
  revision: string;
  prefix: string;
  exact: boolean | undefined;
  retention?: number | 'auto' | undefined;
}): Remedy {
  return {
    cause: `etcd discards its history up to the compacted revision${retention === undefined ? '' : `; when the database is near its quota, the agents ${retention === 'auto' ? 'compact it' : `keep only the last ${retention} revisions`} (maintenance.emergencyRetention)`}`,
    next: `${coordinator()} snapshot list   # find a snapshot that has the keys\n${dataRestoreCommand(prefix, exact)} --from FILE\nif snapshots.continuous is enabled: ${dataRestoreCommand(prefix, exact)} --until ${revision}`,
  };
}

function noKeysInSourceAdvice({ command }: { command: string | undefined }): Remedy {
  return {
    cause: 'the prefix is misspelled, or the keys did not exist at that time; wildcards are not supported',
    next: [
      ...(command === undefined ? [] : [`${command}   # shows the keys under a shorter prefix`]),
      'if the prefix is correct, use a snapshot or revision from after the keys were written and before they were deleted',
    ].join('\n'),
  };
}
