/** `coordinator backup init`, `backup state` and `backup verify`. */

import { suggestedApplyCommand } from '../../../base/advice/apply-commands.js';
import { nextStep } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import { openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import {
  absentKeyWarnings,
  checkStateDir,
  checkStateFiles,
} from '../../../cluster/state-check/check-state.js';
import { stateBackupStatus } from '../../../cluster/status/backups/state-backup.js';
import { downloadStateBackup, openRecoveryBucket } from '../../../operations/backup/bucket/download-state.js';
import { initBackup } from '../../../operations/backup/bucket/init-backup.js';
import { newestSnapshot } from '../../../operations/backup/bucket/newest-snapshot.js';
import { readRecoveryFile, recoveryFileNotes } from '../../../operations/backup/bucket/recovery-file.js';
import { uploadStateBackup } from '../../../operations/backup/bucket/upload-state.js';
import {
  predatesRestore,
  predatesRestoreText,
} from '../../../operations/backup/snapshots/sources/plan/remote-snapshot.js';
import { readBackupKey } from '../../../store/state/backup-key.js';
import { describeDamage } from '../../../store/state/damaged-file.js';
import { clusterRecordSchema } from '../../../store/state/records.js';
import { stateFilePaths } from '../../../store/state/state-files.js';
import type { CliOptions } from '../../definitions/index.js';
import { withStateDamage } from '../damaged-state.js';

const uploadMsMax = 120_000;

export async function backupInitHandler(
  context: CommandContext,
  request: CliOptions<'backup init'>,
): Promise<CommandView> {
  const { recoveryFile, file } = request;
  const { cluster, outcome, recipient } = await initBackup(context, request);
  const document = { kind: 'BackupInit', outcome, recoveryFile, recipient };
  const isRunning = (await readClusterRecord(cluster.state))?.completedAt !== undefined;
  const next =
    isRunning || file !== undefined
      ? nextStep(
          `${file === undefined ? suggestedApplyCommand('cluster.yaml') : `${coordinator()} apply -f ${shellQuote(file)}`}   # gives the agents the public key`,
        )
      : nextStep(`${coordinator()} bootstrap   # once the agents are installed`);
  if (outcome === 'unchanged')
    return { document, table: `${recoveryFile} is already the recovery file of ${cluster.topology.name}.` };
  return {
    document,
    table: `Recovery file of ${cluster.topology.name} written to ${recoveryFile}.`,
    notes: [
      ...recoveryFileNotes(recoveryFile),
      ...(outcome === 'rotated' ? ['Keep the previous recovery file: existing backups still need it.'] : []),
      next,
    ],
  };
}

export async function backupStateHandler({
  stateDir,
  progress,
  cancellation,
}: CommandContext): Promise<CommandView> {
  const cluster = await openCluster(stateDir);
  const state = (await stateBackupStatus(cluster))?.state;
  const refuse = (what: string, advice: { next: string }) =>
    new Failure({ exit: 'refused', what, ...advice });
  if (state === undefined)
    throw refuse('the topology has no S3 destination', refusalAdvice.noBackupDestination());
  if (state === 'noKey') throw refuse('there is no recovery file', refusalAdvice.noRecoveryFile());
  if (state === 'suspended')
    throw refuse(
      'state backups are suspended until the data is restored',
      refusalAdvice.restoreRebuilt({ hasLog: cluster.topology.snapshots?.continuous }),
    );
  const key = await progress.phase('Upload the state', () =>
    cancellation.abortable((signal) => uploadStateBackup(cluster, uploadMsMax, signal)),
  );
  return {
    document: { kind: 'StateBackup', key },
    table: `State uploaded to ${key}.`,
    notes: absentKeyWarnings(await stateFilePaths(cluster.state)),
  };
}

export async function backupVerifyHandler(
  context: CommandContext,
  flags: CliOptions<'backup verify'>,
): Promise<CommandView> {
  // Verification must work however the local state is damaged, because the backup exists for that case.
  const local = await openCluster(context.stateDir).catch(() => undefined);
  const s3 = local?.topology.snapshots?.s3;
  const credentialsFile = flags.credentialsFile ?? s3?.stateCredentialsFile ?? s3?.credentialsFile;
  const { recovery, bucket, backup } = await fetchStateBackup(context, 's3:latest', {
    ...flags,
    credentialsFile,
  });
  const snapshot = await newestSnapshot(bucket, recovery);
  const problems: string[] = [];
  if (snapshot === undefined) problems.push('the bucket has no snapshot');
  else if (!snapshot.matchesKey) problems.push('the newest snapshot is encrypted to another key');
  if (snapshot?.defective) problems.push('the newest snapshot is wrong or damaged');
  // After a total loss, the record in the state backup decides whether s3:latest is accepted.
  const record = clusterRecordSchema.safeParse(JSON.parse(backup.files['bootstrap.json'] ?? 'null')).data;
  const isDiscarded = predatesRestore(snapshot?.incarnationId, record);
  if (isDiscarded) problems.push(`the newest snapshot ${predatesRestoreText}`);
  for (const file of await checkStateFiles(backup.files))
    problems.push(`in the backup, ${describeDamage('', file)}`);
  if (local?.topology.name === recovery.cluster && (await checkStateDir(local.state)).length === 0) {
    const status = await stateBackupStatus(local);
    if ((await readBackupKey(local.state))?.recipient !== recovery.recipient)
      problems.push('the cluster now uses another recovery file');
    else if (status?.recoveryFileOutdated === true) problems.push('the cluster now uses another destination');
    else if (status?.state === 'pending' || backup.at < (status?.uploadedAt ?? ''))
      problems.push(`the bucket lacks the current state; to upload it: ${coordinator()} backup state`);
  }
  const { name, at } = backup;
  return withStateDamage(context.stateDir, {
    document: { kind: 'BackupVerify', state: { name, at }, snapshot: snapshot ?? null, problems },
    table: [
      `state:    ${name}, decrypted and authenticated`,
      `snapshot: ${snapshot === undefined ? 'none' : `${snapshot.name}, encrypted to ${snapshot.matchesKey ? 'this' : 'another'} key`}`,
    ].join('\n'),
    exit: problems.length === 0 ? 'ok' : 'degraded',
    notes: [
      ...absentKeyWarnings(Object.keys(backup.files)),
      ...problems.map((problem) => `warning: ${problem}`),
      ...(snapshot?.matchesKey === false
        ? [`if the agents still have the previous key, first run: ${suggestedApplyCommand('cluster.yaml')}`]
        : []),
      snapshot?.matchesKey === true && !isDiscarded && !snapshot.defective
        ? `to test a restore: ${coordinator()} snapshot verify s3:latest --recovery-file ${shellQuote(flags.recoveryFile!)}`
        : `to upload a snapshot now: ${coordinator()} snapshot upload`,
    ],
  });
}

export async function fetchStateBackup(
  { progress }: CommandContext,
  name: string,
  { recoveryFile, credentialsFile }: CliOptions<'backup verify'>,
) {
  if (recoveryFile === undefined || credentialsFile === undefined)
    throw new Failure({
      exit: 'usage',
      what: `${recoveryFile === undefined ? '--recovery-file' : '--credentials-file'} is required`,
      ...refusalAdvice.recoveryFileNeeded(),
    });
  const recovery = await readRecoveryFile(recoveryFile);
  const bucket = await openRecoveryBucket(recovery, credentialsFile);
  const options = `--recovery-file ${shellQuote(recoveryFile)} --credentials-file ${shellQuote(credentialsFile)}`;
  const backup = await progress.phase('Download and decrypt the state', () =>
    downloadStateBackup(
      bucket,
      recovery,
      name,
      (other) => `${coordinator()} state import ${shellQuote(other)} ${options}`,
    ),
  );
  return { recovery, bucket, backup };
}
