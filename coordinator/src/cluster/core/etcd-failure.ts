/** What a person is told where etcd itself refuses, or does not answer, what a command asked of it. */
import { EtcdError, type EtcdErrorKind } from '@etcd-agent/etcd';
import { refusals } from '../../base/advice/refusals.js';
import { type ExitName, Failure } from '../../base/failure.js';

/** `what` failed, such as "the keys cannot be listed"; `next` where the error itself has no better advice. */
export function etcdFailure(error: EtcdError, what: string, { next }: { next: string }): Failure {
  const told = words()[error.kind];
  return new Failure(
    {
      exit: told?.exit ?? 'failed',
      what,
      where: [error.message],
      ...(told?.cause === undefined ? {} : { cause: told.cause }),
      next: told?.next ?? next,
    },
    { cause: error },
  );
}

interface Words {
  readonly exit: ExitName;
  readonly cause: string;
  readonly next?: string;
}

const words = (): Partial<Record<EtcdErrorKind, Words>> => ({
  unreachable: { exit: 'unreachable', cause: 'no member could be reached for that long' },
  deadline: { exit: 'unreachable', cause: 'etcd did not answer in time' },
  noLeader: { exit: 'noQuorum', cause: 'the members have no leader: a quorum of them is missing' },
  permissionDenied: {
    exit: 'identity',
    ...refusals.accessDenied(),
  },
  alarmed: {
    exit: 'failed',
    ...refusals.alarmActive(),
  },
  tls: { exit: 'identity', cause: 'the certificates do not fit' },
});

/** A rejection handler that converts an EtcdError and rethrows anything else. */
export function asEtcdFailure(
  what: string,
  advice: Parameters<typeof etcdFailure>[2],
): (error: unknown) => never {
  return (error) => {
    throw error instanceof EtcdError ? etcdFailure(error, what, advice) : error;
  };
}
