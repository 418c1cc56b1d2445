/** `coordinator backup init` and `backup state`. */

import { applyCommand, suggestedApplyCommand } from '../../../base/advice/apply-commands.js';
import { type NextStep, nextStep, type OutputNote } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { type CommandView, withUnmet } from '../../../base/view.js';
import { type Cluster, openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { absentKeyWarnings } from '../../../cluster/state-check/check-state.js';
import { agentCopyStatus } from '../../../cluster/state-copies/copy-status.js';
import { stateBackupStatus } from '../../../cluster/status/backups/state-backup.js';
import { recoveryFileNotes } from '../../../operations/backup/bucket/recovery-file.js';
import { uploadStateBackup } from '../../../operations/backup/bucket/upload-state.js';
import { discardNewerCopies } from '../../../operations/backup/state/discard-copies.js';
import { type BackupInitResult, initBackup } from '../../../operations/backup/state/init-backup.js';
import { sendBackupKey } from '../../../operations/backup/state/send-backup-key.js';
import { type AgentCopy, sendStateCopies } from '../../../operations/backup/state/send-copies.js';
import { readBackupKey } from '../../../store/state/backup-key.js';
import { stateFilePaths } from '../../../store/state/state-files.js';
import type { CliOptions } from '../../definitions/index.js';
import {
  copiesDocument,
  describeMissedCopies,
  missedCopyNotes,
  newerCopyNotes,
  retryCopiesNote,
} from './copy-notes.js';

const uploadMsMax = 120_000;

export async function backupInitHandler(
  context: CommandContext,
  request: CliOptions<'backup init'>,
): Promise<CommandView> {
  const { file } = request;
  const result = await initBackup(context, request);
  const { cluster, outcome, recoveryFile, recipient, hasBucket } = result;
  const copies = await copyToAgents(context, cluster);
  const document = { kind: 'BackupInit', outcome, recoveryFile, recipient, copies: copiesDocument(copies) };
  const { name } = cluster.topology;
  const gaps =
    outcome === 'rotated' ? rotationGaps(copies, result.unmerged) : creationGaps(copies, hasBucket);
  if (outcome === 'unchanged') {
    const table = [`${recoveryFile} is already the recovery file of ${name}.`, ...holderLines(copies)];
    return withUnmet({ document, table: table.join('\n'), notes: gaps.notes }, gaps.unmet);
  }
  const withoutKey = outcome === 'updated' ? [] : await sendBackupKey(cluster);
  const headline =
    outcome === 'updated'
      ? `The S3 destination was added to ${recoveryFile}. Replace your other copies of that file.`
      : `Recovery file of ${name} written to ${recoveryFile}.`;
  const notes = [
    ...recoveryFileNotes(recoveryFile, hasBucket),
    ...(outcome === 'rotated' && hasBucket
      ? ['Keep the previous recovery file: existing backups still need it.']
      : []),
    ...gaps.notes,
    ...(await stepsAfterInit(result, file, withoutKey.length > 0)),
  ];
  const table = [headline, ...holderLines(copies)].join('\n');
  return withUnmet({ document, table, notes }, [...gaps.unmet, ...withoutKey]);
}

interface CopyGaps {
  readonly unmet: readonly string[];
  readonly notes: readonly OutputNote[];
}

/** One copy is enough for a recovery. */
function creationGaps(copies: readonly AgentCopy[], hasBucket: boolean): CopyGaps {
  const isUnprotected = !hasBucket && copies.length > 0 && holderLines(copies).length === 0;
  return {
    unmet: isUnprotected
      ? ['no agent has a copy of the current state, so the file recovers nothing yet']
      : [],
    notes: [...missedCopyNotes(copies), ...newerCopyNotes(newerOf(copies))],
  };
}

/** The rotation cannot know whether another directory is a colleague's or a thief's. */
function rotationGaps(copies: readonly AgentCopy[], unmerged: string | undefined): CopyGaps {
  const missed = describeMissedCopies(copies, 'keeps a copy that the previous recovery file opens');
  const retry = missed.length === 0 ? [] : [retryCopiesNote()];
  const holders = newerOf(copies).map(({ holder }) => holder);
  if (holders.length === 0 && unmerged === undefined) return { unmet: missed, notes: retry };
  const keep = unmerged === undefined ? 'state refresh' : `state import ${shellQuote(unmerged)}`;
  return {
    unmet: [
      ...missed,
      `the copy on ${holders.join(', ') || 'S3'} has changes from another directory, so it does not have the new key yet`,
    ],
    notes: [
      ...retry,
      nextStep(`${coordinator()} ${keep}   # if a colleague made them`),
      `if the state was stolen: ${coordinator()} certs rotate-ca --stolen   # also replaces that copy`,
      `otherwise, to give them up: ${coordinator()} backup state --discard-newer`,
    ],
  };
}

function newerOf(copies: readonly AgentCopy[]) {
  return copies.filter((copy) => copy.kind === 'newer');
}

async function stepsAfterInit(
  { cluster, hasBucket }: BackupInitResult,
  file: string | undefined,
  lacksKey: boolean,
): Promise<NextStep[]> {
  const purpose = '   # gives the agents the public key';
  if (file !== undefined) return hasBucket ? [nextStep(`${applyCommand(file)}${purpose}`)] : [];
  if ((await readClusterRecord(cluster.state))?.completedAt === undefined)
    return [nextStep(`${coordinator()} bootstrap   # once the agents are installed`)];
  return lacksKey ? [nextStep(`${suggestedApplyCommand()}${purpose}`)] : [];
}

export async function backupStateHandler(
  context: CommandContext,
  { discardNewer, yes }: CliOptions<'backup state'>,
): Promise<CommandView> {
  const { stateDir, progress, cancellation, terminal } = context;
  const cluster = await openCluster(stateDir);
  const bucket = (await stateBackupStatus(cluster))?.state;
  const agents = await agentCopyStatus(cluster);
  const refuse = (what: string, advice: { next: string }) =>
    new Failure({ exit: 'refused', what, ...advice });
  if ((await readBackupKey(cluster.state)) === undefined)
    throw refuse('there is no recovery file', refusalAdvice.noRecoveryFile());
  if (bucket === undefined && agents === 'off')
    throw refuse(
      'the topology has no S3 destination, and the agents keep no copies',
      refusalAdvice.enableAgentCopies(),
    );
  if (bucket === 'suspended' || agents === 'suspended')
    throw refuse(
      'state backups are suspended until the data is restored',
      refusalAdvice.restoreRebuilt({
        hasS3: bucket !== undefined,
        hasLog: cluster.topology.snapshots?.continuous,
      }),
    );
  if (discardNewer) await discardNewerCopies(context, cluster, yes);
  const copies = await copyToAgents(context, await openCluster(stateDir));
  const newer = newerOf(copies);
  // The upload may still fail.
  for (const note of [...missedCopyNotes(copies), ...newerCopyNotes(newer)]) terminal.show(String(note));
  const key =
    bucket === undefined || newer.length > 0
      ? null
      : await progress.phase('Upload the state', () =>
          cancellation.abortable((signal) => uploadStateBackup(cluster, uploadMsMax, signal)),
        );
  const lines = [...(key === null ? [] : [`State uploaded to ${key}.`]), ...holderLines(copies)];
  return {
    document: { kind: 'StateBackup', key, copies: copiesDocument(copies) },
    table: lines.length === 0 ? 'No agent has the current state.' : lines.join('\n'),
    exit: lines.length === 0 || newer.length > 0 ? 'degraded' : 'ok',
    notes: absentKeyWarnings(await stateFilePaths(cluster.state)),
  };
}

async function copyToAgents({ progress }: CommandContext, cluster: Cluster): Promise<AgentCopy[]> {
  const status = await agentCopyStatus(cluster);
  if (status === 'off' || status === 'suspended') return [];
  return progress.phase('Copy the state to the agents', () => sendStateCopies(cluster));
}

function holderLines(copies: readonly AgentCopy[]): string[] {
  const nodes = copies.filter(({ kind }) => kind === 'current').map(({ nodeAddress }) => nodeAddress.name);
  return nodes.length === 0 ? [] : [`The encrypted state is on ${nodes.join(', ')}.`];
}
