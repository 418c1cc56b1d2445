/** Explains an operation that failed or was interrupted: whether the cluster is down, and how to resume or roll back. */

import { nextStep } from '../../../../base/advice/next-step.js';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import type { Outage } from '../../../../base/cancellation.js';
import { Failure } from '../../../../base/failure.js';
import { probeCluster } from '../../../../cluster/members/probe-members.js';
import { type Cluster, readClusterRecord } from '../../../../cluster/record/open-cluster.js';
import {
  describeUnfinishedOperation,
  type UnfinishedOperation,
} from '../../../../cluster/record/unfinished-restore.js';
import { readAdminCredentials } from '../../../../store/ca/authority.js';
import { StateDir } from '../../../../store/state/state-dir.js';

/** This run's effect on the members. It is `unknown` if they were started, or if an earlier run may have stopped them. */
export type MemberProgress = 'untouched' | 'stopped' | 'unknown' | 'serving';

interface RunProgress {
  readonly members: MemberProgress;
  readonly undoWithout: readonly string[];
  /** Whether a rollback has moved all previous data back. */
  readonly isDataBack: boolean;
  /** Set if the nodes may still need the snapshot, but none can read its copy. */
  readonly isSnapshotMissing?: boolean;
}

const probeMsMax = 2_000;

const clusterStates: Record<MemberProgress, string> = {
  untouched: 'etcd has not been stopped yet',
  stopped: 'the cluster is down',
  unknown: 'the cluster may be down',
  serving: 'the cluster is serving again',
};

/** Needs no I/O, because the process exits as soon as it receives a signal. */
export function describeOutage(operation: UnfinishedOperation, members: MemberProgress): string {
  return [headline(operation, members), nextStep(operation.resume), ...undoAdvice(operation)].join('\n');
}

/** Returns the outage that an earlier command left behind, if any. */
export async function findEarlierOutage(stateDir: string): Promise<Outage | undefined> {
  const state = await StateDir.open(stateDir);
  const operation = await describeUnfinishedOperation(state, await readClusterRecord(state));
  return operation && { describe: () => describeOutage(operation, 'unknown') };
}

/** The usual advice after an interruption is to repeat the command, which would replace the data once more. */
export function finishedOutage({ kind, title }: UnfinishedOperation): Outage | undefined {
  if (kind !== 'restore' && kind !== 'undo' && kind !== 'recover') return undefined;
  return { describe: () => `${clusterStates.serving}, and ${title} has finished`, isReported: true };
}

export async function stoppedOperationFailure(
  failure: Failure,
  cluster: Cluster,
  operation: UnfinishedOperation,
  { members, undoWithout, isDataBack, isSnapshotMissing }: RunProgress,
): Promise<Failure> {
  const { parts } = failure;
  const isUp = members === 'untouched' || (await isServing(cluster));
  const outage = headline(operation, members === 'stopped' ? 'stopped' : 'unknown');
  const next = [
    ...(parts.next === undefined ? [] : [parts.next]),
    `then: ${operation.resume}`,
    ...(isDataBack && !isUp
      ? [
          `or, if etcd cannot start on the previous data: ${coordinator()} recover`,
          `or use a snapshot: ${coordinator()} snapshot list; ${coordinator()} restore FILE`,
        ]
      : []),
    ...undoAdvice(operation),
    ...(isSnapshotMissing && operation.kind === 'restore' && operation.canUndo
      ? ['no node can read its copy of the snapshot; if that lasts, roll back, then start the restore again']
      : []),
    ...(undoWithout.length > 0
      ? [`or finish the rollback now: ${coordinator()} restore undo --without ${undoWithout.join(' ')}`]
      : []),
  ].join('\n');
  return new Failure(
    { ...parts, what: isUp ? parts.what : `${outage}: ${parts.what}`, next },
    { cause: failure },
  );
}

function headline({ title }: UnfinishedOperation, members: MemberProgress): string {
  return `${clusterStates[members]}, and ${title} has not finished`;
}

function undoAdvice({ canUndo }: UnfinishedOperation): string[] {
  return canUndo ? [`or roll back: ${coordinator()} restore undo`] : [];
}

async function isServing({ state, nodeAddresses }: Cluster): Promise<boolean> {
  const { endpoints } = await probeCluster(nodeAddresses, await readAdminCredentials(state), probeMsMax, {
    watchesCommits: false,
  });
  return endpoints.some(({ health }) => health.kind === 'healthy');
}
