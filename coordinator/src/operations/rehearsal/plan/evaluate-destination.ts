/** Turns the results of a destination test into a refusal or warnings. */

import type { S3DestinationCheck } from '@etcd-agent/protocol';
import { type Warning, warning } from '../../../base/advice/warning.js';
import { Failure } from '../../../base/failure.js';

interface NodeCheck {
  readonly node: string;
  readonly check: S3DestinationCheck;
}

/** `own`, the coordinator's result, is undefined if the state is not backed up. Throws Failure if any host cannot write to the bucket. */
export function evaluateDestinationChecks(
  agents: readonly NodeCheck[],
  own: S3DestinationCheck | undefined,
): Warning[] {
  const all = [...agents, ...(own === undefined ? [] : [{ node: 'the coordinator', check: own }])];
  const problems = all.flatMap(({ node, check }) =>
    check.kind === 'failed' ? [{ node, ...check.problem }] : [],
  );
  if (problems.length > 0)
    throw new Failure({
      exit: 'refused',
      what: 'the test of snapshots.s3 failed',
      where: problems.map(({ node, message }) => `${node}: ${message}`),
      cause: [...new Set(problems.map(({ likelyCause }) => likelyCause))].join(' '),
      next: 'correct snapshots.s3, the credentials file or the bucket, then run the same command again',
    });
  const mayPrune = (check: S3DestinationCheck) =>
    check.kind === 'writable' && check.list && check.read && check.delete;
  const mayRead = (check: S3DestinationCheck) => check.kind === 'writable' && check.list && check.read;
  return [
    ...(agents.every(({ check }) => mayPrune(check))
      ? []
      : [
          warning(
            'harmless',
            "the agents' S3 credentials lack the list, read or delete permission, so snapshots.s3.keep has no effect; expire old snapshots with a lifecycle rule on the bucket",
          ),
        ]),
    ...(all.some(({ check }) => mayRead(check))
      ? []
      : [
          warning(
            'unknown',
            'the S3 credentials cannot read the bucket, so another cluster with the same name and prefix would not be detected',
          ),
        ]),
    ...(own === undefined
      ? [
          warning(
            'existing',
            "the coordinator's state is not backed up to the bucket, because backup init has not run",
          ),
        ]
      : []),
  ];
}
