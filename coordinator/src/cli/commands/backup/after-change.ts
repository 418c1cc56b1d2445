/** Backs up the state after a command that may have changed it, whether or not that command succeeded. */

import { fallBackTo } from '@etcd-agent/platform';
import { nextStep } from '../../../base/advice/next-step.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { debugLog } from '../../../base/debug-log.js';
import { Failure } from '../../../base/failure.js';
import { readJoinToken } from '../../../cluster/link/join-tokens.js';
import { type Cluster, openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import {
  agentCopyStatus,
  outdatedRecoveryFile,
  stateBackupStatus,
} from '../../../cluster/status/backups/state-backup.js';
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
  await updateAgents(context, cluster, trigger).catch(collect);
  await updateBucket(context, cluster).catch(collect);
  for (const problem of problems) context.terminal.show(`warning: the state backup is pending: ${problem}`);
  if (problems.size > 0)
    context.terminal.show(`later commands retry it; to retry now: ${coordinator()} backup state`);
}

async function updateAgents(
  { terminal, stateDir }: CommandContext,
  cluster: Cluster,
  trigger: AgentCopyTrigger,
): Promise<void> {
  if (trigger === 'never') return;
  const status = await agentCopyStatus(cluster);
  if (status !== 'changed' && !(status === 'unchanged' && trigger === 'always')) return;
  const { sendStateCopies } = await import('../../../operations/backup/state/send-copies.js');
  const skipped = await absentNodes(cluster);
  const notice = setTimeout(() => terminal.show('copying the state to the agents ...'), noticeMs);
  const copies = await sendStateCopies(cluster, { skipped: trigger === 'always' ? [] : skipped }).finally(
    () => clearTimeout(notice),
  );
  const expected = copies.filter(({ nodeAddress }) => !skipped.includes(nodeAddress.name));
  for (const note of [...missedCopyNotes(expected), ...newerCopyNotes(copies, stateDir)])
    terminal.show(String(note));
}

/** The host of a removed member, or of a node that awaits enrolment, is usually gone. */
async function absentNodes({ state, nodeAddresses }: Cluster): Promise<string[]> {
  const nodes = [...((await readClusterRecord(state))?.unwanted ?? [])];
  for (const { name } of nodeAddresses)
    if ((await readJoinToken(state, name)) !== undefined) nodes.push(name);
  return nodes;
}

async function updateBucket({ terminal, cancellation }: CommandContext, cluster: Cluster): Promise<void> {
  const status = await stateBackupStatus(cluster);
  if (status?.state !== 'pending') return;
  const { uploadStateBackup } = await import('../../../operations/backup/bucket/upload-state.js');
  await cancellation.abortable((signal) => uploadStateBackup(cluster, uploadMsMax, signal));
  if (!status.recoveryFileOutdated) return;
  const { cause, next } = outdatedRecoveryFile(status);
  terminal.show(`warning: ${cause}`);
  terminal.show(String(nextStep(next)));
}
