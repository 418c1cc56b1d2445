/** Explains why `data restore` cannot start or continue. */
import { EtcdError } from '@etcd-agent/etcd';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { etcdFailure } from '../../cluster/core/etcd-failure.js';
import { fullRestoreCommand, type KeyRestoreRequest, sourceText, underText } from './restore-request.js';

/**
 * Converts an error to a Failure that starts with `what`. Unexpected errors are returned unchanged.
 * @param retention the topology's `maintenance.emergencyRetention`
 */
export function restoreFailure(
  error: unknown,
  what: string,
  { prefix, source }: KeyRestoreRequest,
  retention?: number | 'auto',
): unknown {
  const failure = (why: string, advice: { readonly next: string }) =>
    new Failure({ exit: 'failed', what: `${what}: ${why}`, ...advice }, { cause: error });
  if (error instanceof Failure)
    return new Failure({ ...error.parts, what: `${what}: ${error.parts.what}` }, { cause: error });
  if (!(error instanceof EtcdError)) return error;
  if (error.kind === 'alarmed') return failure(error.reason, refusals.restoreStoppedByAlarm());
  if (error.kind !== 'compacted') return etcdFailure(error, what, refusals.onlyWhenHealthy());
  // The source revision is never newer than the compared one, so it is always the first to be compacted.
  return 'revision' in source
    ? failure(
        `revision ${source.revision} has been compacted`,
        refusals.revisionCompacted({ prefix, retention }),
      )
    : failure('the revision of the comparison has been compacted', refusals.comparisonOutdated());
}

export function refuseFutureRevision({ prefix, source }: KeyRestoreRequest, current: string): void {
  if (!('revision' in source) || BigInt(source.revision) <= BigInt(current)) return;
  throw new Failure({
    exit: 'usage',
    what: `revision ${source.revision} does not exist yet; the cluster is at revision ${current}`,
    ...refusals.revisionInFuture({ prefix }),
  });
}

/** Suggests a dry run with the parent prefix, because `data list` cannot show deleted keys. */
export function noKeysFailure({ prefix, source }: KeyRestoreRequest): Failure {
  const parent = prefix.slice(0, prefix.slice(0, -1).lastIndexOf('/') + 1) || '/';
  const command = `${fullRestoreCommand({ prefix: parent, source, overwrite: false })} --dry-run`;
  return new Failure({
    exit: 'failed',
    what: `${sourceText(source)} has no keys${underText(prefix)}`,
    ...refusals.noKeysInSource({ command: parent === prefix || prefix === '' ? undefined : command }),
  });
}
