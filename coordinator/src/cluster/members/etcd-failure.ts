/** Converts etcd errors and timeouts into user-facing failures. */
import { EtcdError, type EtcdErrorKind } from '@etcd-agent/etcd';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { type ExitCodeName, Failure } from '../../base/failure.js';

/**
 * Wraps an etcd error in a Failure. `what` is the message, such as "cannot list keys". `next` is the fallback
 * suggestion for errors that have no specific advice.
 */
export function etcdFailure(error: EtcdError, what: string, { next }: { next: string }): Failure {
  const description = errorDescriptions()[error.kind];
  return new Failure(
    {
      exit: description?.exit ?? 'failed',
      what,
      where: [error.message],
      ...(description?.cause === undefined ? {} : { cause: description.cause }),
      next: description?.next ?? next,
    },
    { cause: error },
  );
}

interface ErrorDescription {
  readonly exit: ExitCodeName;
  readonly cause: string;
  readonly next?: string;
}

const errorDescriptions = (): Partial<Record<EtcdErrorKind, ErrorDescription>> => ({
  unreachable: { exit: 'unreachable', cause: 'no member was reachable before the timeout' },
  deadline: { exit: 'unreachable', cause: 'the etcd request timed out' },
  noLeader: { exit: 'noQuorum', cause: 'the cluster has no leader because quorum is lost' },
  permissionDenied: {
    exit: 'identity',
    ...refusalAdvice.accessDenied(),
  },
  alarmed: {
    exit: 'failed',
    ...refusalAdvice.alarmActive(),
  },
  tls: { exit: 'identity', cause: 'certificate verification failed' },
});

/**
 * Returns a rejection handler that converts an EtcdError to a Failure and throws it. Other errors are rethrown
 * unchanged.
 */
export function rethrowAsEtcdFailure(
  what: string,
  advice: Parameters<typeof etcdFailure>[2],
): (error: unknown) => never {
  return (error) => {
    throw error instanceof EtcdError ? etcdFailure(error, what, advice) : error;
  };
}
