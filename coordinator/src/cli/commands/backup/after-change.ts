/** Backs up a changed state after a command, whether or not it succeeded, and warns if the state is outdated. */

import { fallBackTo } from '@etcd-agent/platform';
import { nextStep } from '../../../base/advice/next-step.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { warning } from '../../../base/advice/warning.js';
import { isOutputClosed } from '../../../base/command-end.js';
import type { CommandContext } from '../../../base/context.js';
import { debugLog } from '../../../base/debug-log.js';
import { Failure } from '../../../base/failure.js';
import { type Cluster, openCluster } from '../../../cluster/record/open-cluster.js';
import { agentCopyStatus } from '../../../cluster/state-copies/copy-status.js';
import {
  findOutdatedState,
  hasComparedCopies,
  wasFoundOutdated,
} from '../../../cluster/state-copies/find-newer.js';
import { absentNodes } from '../../../cluster/state-copies/read-copy.js';
import { outdatedRecoveryFile, stateBackupStatus } from '../../../cluster/status/backups/state-backup.js';
import { outdatedStateNotes } from '../../../operations/runner/outdated-gate.js';
import { hasLockedStateDir, StateDir } from '../../../store/state/state-dir.js';
import type { AgentCopyTrigger } from '../../definitions/define.js';
import { missedCopyNotes, newerCopyNotes } from './copy-notes.js';

/** The command has already printed its result, so the operator should not wait long. */
const uploadMsMax = 10_000;
/** Longer than the usual time, so that only a wait for a host is announced. */
const noticeMs = 2_000;

/** Never throws, and prints only on stderr. */
export async function backUpChangedState(
  context: CommandContext,
  trigger: AgentCopyTrigger = 'onChange',
): Promise<void> {
  // If the state cannot be opened, the command has already reported that.
  const cluster = await openCluster(context.stateDir).catch(
    fallBackTo(undefined, debugLog, 'cannot open the state', Failure),
  );
  if (cluster === undefined) return;
  const problems = new Set<string>();
  const collect = (error: Error) => {
    const cause = error instanceof Failure && error.parts.cause !== undefined ? `; ${error.parts.cause}` : '';
    problems.add(`${error.message}${cause}`);
  };
  // The agents come first, so that the upload contains the version number that they received.
  const isUploadDue = (await stateBackupStatus(cluster).catch(collect))?.state === 'pending';
  const agents = await updateAgents(context, cluster, trigger, isUploadDue).catch(collect);
  if (agents !== 'outdated') await updateBucket(context, cluster).catch(collect);
  for (const problem of problems)
    context.terminal.show(warning('retried', `the state backup is pending: ${problem}`));
  if (problems.size > 0)
    context.terminal.show(`later commands retry it; to retry now: ${coordinator()} backup state`);
}

/** Runs after every command that has used a state directory with a backup key. Never throws. */
export async function synchronizeState(context: CommandContext, trigger?: AgentCopyTrigger): Promise<void> {
  const { stateDir, terminal } = context;
  // The command has said so, and no destination would accept the state.
  if (wasFoundOutdated()) return;
  if (hasLockedStateDir(stateDir)) await backUpChangedState(context, trigger);
  if (hasComparedCopies() || isOutputClosed()) return;
  const outdated = await findOutdatedState(StateDir.unchecked(stateDir));
  if (outdated !== undefined) for (const note of outdatedStateNotes(outdated)) terminal.show(String(note));
}

/** An upload also needs the agents' verdict, because the credentials may not allow reading the bucket. */
async function updateAgents(
  { terminal }: CommandContext,
  cluster: Cluster,
  trigger: AgentCopyTrigger,
  isUploadDue: boolean,
): Promise<'outdated' | 'done'> {
  const status = await agentCopyStatus(cluster);
  if (status !== 'changed' && !(status === 'unchanged' && (trigger === 'always' || isUploadDue)))
    return 'done';
  const { sendStateCopies } = await import('../../../operations/backup/state/send-copies.js');
  const skipped = await absentNodes(cluster);
  const notice = setTimeout(() => terminal.show('copying the state to the agents ...'), noticeMs);
  const copies = await sendStateCopies(cluster, trigger === 'always' ? [] : skipped).finally(() =>
    clearTimeout(notice),
  );
  const expected = copies.filter(({ nodeAddress }) => !skipped.includes(nodeAddress.name));
  const newer = copies.filter((copy) => copy.kind === 'newer');
  for (const note of [...missedCopyNotes(expected), ...newerCopyNotes(newer)]) terminal.show(String(note));
  return newer.length > 0 ? 'outdated' : 'done';
}

async function updateBucket({ terminal, cancellation }: CommandContext, cluster: Cluster): Promise<void> {
  const status = await stateBackupStatus(cluster);
  if (status?.state !== 'pending') return;
  const { NewerBackupFailure, uploadStateBackup } = await import(
    '../../../operations/backup/bucket/upload-state.js'
  );
  try {
    await cancellation.abortable((signal) => uploadStateBackup(cluster, uploadMsMax, signal));
  } catch (error) {
    if (!(error instanceof NewerBackupFailure)) throw error;
    for (const note of outdatedStateNotes(error)) terminal.show(String(note));
    return;
  }
  if (!status.recoveryFileOutdated) return;
  const { cause, next } = outdatedRecoveryFile(status);
  terminal.show(warning('existing', cause));
  terminal.show(String(nextStep(next)));
}
