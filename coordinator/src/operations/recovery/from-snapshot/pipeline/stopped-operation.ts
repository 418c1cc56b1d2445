/** Explains a failure in the middle of an operation: whether the cluster is down, and how to resume or roll back. */

import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import { probeCluster } from '../../../../cluster/members/probe-members.js';
import type { Cluster } from '../../../../cluster/record/open-cluster.js';
import type { UnfinishedOperation } from '../../../../cluster/record/unfinished-restore.js';
import { readAdminCredentials } from '../../../../store/ca/authority.js';

/** This run's effect on the members. It is `unknown` if they were started, or if an earlier run may have stopped them. */
export type MemberProgress = 'untouched' | 'stopped' | 'unknown';

interface RunProgress {
  readonly members: MemberProgress;
  readonly undoWithout: readonly string[];
  /** Whether a rollback has moved all previous data back. */
  readonly isDataBack: boolean;
}

const probeMsMax = 2_000;

export async function stoppedOperationFailure(
  failure: Failure,
  cluster: Cluster,
  { title, resume, canUndo }: UnfinishedOperation,
  { members, undoWithout, isDataBack }: RunProgress,
): Promise<Failure> {
  const { parts } = failure;
  const isUp = members === 'untouched' || (await isServing(cluster));
  const outage = `the cluster ${members === 'stopped' ? 'is' : 'appears to be'} down, and ${title} has not finished`;
  const next = [
    ...(parts.next === undefined ? [] : [parts.next]),
    `then: ${resume}`,
    ...(isDataBack && !isUp
      ? [
          `or, if etcd cannot start on the previous data: ${coordinator()} recover`,
          `or use a snapshot: ${coordinator()} snapshot list; ${coordinator()} restore FILE`,
        ]
      : []),
    ...(canUndo ? [`or roll back: ${coordinator()} restore undo`] : []),
    ...(undoWithout.length > 0
      ? [`or finish the rollback now: ${coordinator()} restore undo --without ${undoWithout.join(' ')}`]
      : []),
  ].join('\n');
  return new Failure(
    { ...parts, what: isUp ? parts.what : `${outage}: ${parts.what}`, next },
    { cause: failure },
  );
}

async function isServing({ state, nodeAddresses }: Cluster): Promise<boolean> {
  const { endpoints } = await probeCluster(nodeAddresses, await readAdminCredentials(state), probeMsMax, {
    watchesCommits: false,
  });
  return endpoints.some(({ health }) => health.kind === 'healthy');
}
