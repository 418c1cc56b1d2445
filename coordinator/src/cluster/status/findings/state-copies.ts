/** Decides whether the loss of the coordinator's host would lose the CA keys. */
import { type Actions, problemOf, taskAction } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { newerCopyAdvice } from '../../../base/advice/state-copies.js';
import type { StateCopyFacts } from '../backups/state-copies.js';
import type { ClusterSummary } from '../cluster-summary.js';
import { advisedActions, coordinatorAction } from './actions.js';
import type { ClusterProblem } from './problem-ids.js';

interface Gap {
  readonly cause: string;
  readonly consequence?: string;
  readonly actions: Actions;
}

/** Returns at most one note. */
export function findMissingStateCopy({ facts }: ClusterSummary): ClusterProblem[] {
  const gap =
    newerCopyGap(facts.stateDir?.copies) ??
    bucketGap(facts) ??
    copyGap(facts) ??
    recoveryFileGap(facts.stateDir?.copies);
  if (gap === undefined) return [];
  const consequence = 'Losing this host could lose CA keys or revocations';
  return [problemOf('stateNotBackedUp', { severity: 'note', consequence, ...gap })];
}

function newerCopyGap(copies: StateCopyFacts | undefined): Gap | undefined {
  if (copies === undefined || copies.newer.length === 0) return undefined;
  const { what, next } = newerCopyAdvice(copies.newer);
  const consequence = 'Only recoveries can run from this directory';
  return { cause: what, consequence, actions: advisedActions(next) };
}

/** The agents' copies do not replace the bucket's, which also survives the loss of every host. */
function bucketGap({ stateDir }: ClusterSummary['facts']): Gap | undefined {
  const cause = 'the bucket does not have the current state directory';
  if (stateDir?.backup?.state === 'pending') return { cause, actions: [coordinatorAction('backup state')] };
  if (stateDir?.backup?.state !== 'noKey' || stateDir.copies?.isExported) return undefined;
  return { cause, actions: advisedActions(refusalAdvice.noRecoveryFile().next) };
}

function copyGap({ stateDir, record, agents, stale }: ClusterSummary['facts']): Gap | undefined {
  if (stateDir?.copies === undefined || stateDir.isRebuilding || record?.completedAt === undefined)
    return undefined;
  const { digest, hasAgentCopies, hasKey, isExported } = stateDir.copies;
  const copies = agents.reports.flatMap(({ stateCopy }) => stateCopy ?? []);
  if (isExported || stateDir.backup?.state === 'current' || stale !== undefined) return undefined;
  if (copies.some(({ version }) => version?.digest === digest)) return undefined;
  const cause = "no bucket, agent or export has the state directory's latest version";
  if (!hasAgentCopies) {
    const { next } = hasKey ? refusalAdvice.enableAgentCopies() : refusalAdvice.noRecoveryFile();
    return { cause, actions: advisedActions(next) };
  }
  // An unreachable agent has its own problem, and may have the copy.
  if (agents.reports.length === 0) return undefined;
  const command = copies.length > 0 ? 'backup state' : 'state export coordinator.state';
  const comment = copies.length > 0 ? undefined : 'the agents cannot read their copies';
  return { cause, actions: [coordinatorAction(command, comment)] };
}

function recoveryFileGap(copies: StateCopyFacts | undefined): Gap | undefined {
  if (copies?.recoveryFile === undefined) return undefined;
  return {
    cause: 'the recovery file is still on this host',
    actions: [taskAction([], `move ${copies.recoveryFile} off this host, for example to a password manager`)],
  };
}
