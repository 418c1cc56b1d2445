/** `coordinator backup verify`. */

import { fallBackTo, ignoreErrors } from '@etcd-agent/platform';
import { suggestedApplyCommand } from '../../../base/advice/apply-commands.js';
import { nextStep } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { debugLog } from '../../../base/debug-log.js';
import { Failure } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import { type Cluster, openCluster } from '../../../cluster/record/open-cluster.js';
import {
  absentKeyWarnings,
  checkStateDir,
  checkStateFiles,
} from '../../../cluster/state-check/check-state.js';
import { agentCopyStatus } from '../../../cluster/state-copies/copy-status.js';
import { stateBackupStatus } from '../../../cluster/status/backups/state-backup.js';
import { downloadStateBackup, openRecoveryBucket } from '../../../operations/backup/bucket/download-state.js';
import { newestSnapshot } from '../../../operations/backup/bucket/newest-snapshot.js';
import { readRecoveryFile } from '../../../operations/backup/bucket/recovery-file.js';
import {
  predatesRestore,
  predatesRestoreText,
} from '../../../operations/backup/snapshots/sources/plan/remote-snapshot.js';
import { type VerifiedCopy, verifyStateCopies } from '../../../operations/backup/state/verify-copies.js';
import { readBackupKey } from '../../../store/state/backup-key.js';
import { describeDamage } from '../../../store/state/damaged-file.js';
import { clusterRecordSchema } from '../../../store/state/records.js';
import type { CliOptions } from '../../definitions/index.js';
import { withStateDamage } from '../damaged-state.js';

export async function backupVerifyHandler(
  context: CommandContext,
  flags: CliOptions<'backup verify'>,
): Promise<CommandView> {
  // Verification must work however the local state is damaged, because the backup exists for that case.
  const local = await openCluster(context.stateDir).catch(
    fallBackTo(undefined, debugLog, 'cannot open the state', Failure),
  );
  const { copies, isOnlyBackup } = await verifyAgents(context, local, flags);
  const view = isOnlyBackup ? withoutBucket(local) : await verifyBucket(context, local, flags);
  const problems = [
    ...view.problems,
    ...copies.flatMap(({ node, problem }) => (problem === null ? [] : [`${node}: ${problem}`])),
  ];
  const lines = copies.map(
    ({ node, problem }) =>
      `copy:     ${node}, ${problem === null ? 'decrypted and current' : 'not verified'}`,
  );
  const hasBadCopy = copies.some(({ problem }) => problem !== null);
  return withStateDamage(context.stateDir, {
    document: { kind: 'BackupVerify', ...view.document, copies, problems },
    table: [...view.lines, ...lines].join('\n'),
    exit: problems.length === 0 ? 'ok' : 'degraded',
    notes: [
      ...problems.map((problem) => warning('existing', problem)),
      ...(hasBadCopy
        ? [
            `if this is the newest recovery file and the agents are reachable, update their copies: ${coordinator()} backup state`,
          ]
        : []),
      ...view.notes,
    ],
  });
}

interface BucketView {
  readonly document: { readonly state: object | null; readonly snapshot: object | null };
  readonly lines: readonly string[];
  readonly problems: readonly string[];
  readonly notes: readonly string[];
}

/** `isOnlyBackup` is true if the agents have copies and the recovery file names no bucket. */
async function verifyAgents(
  { progress }: CommandContext,
  local: Cluster | undefined,
  { recoveryFile }: CliOptions<'backup verify'>,
): Promise<{ copies: VerifiedCopy[]; isOnlyBackup: boolean }> {
  const none = { copies: [], isOnlyBackup: false };
  if (local === undefined || recoveryFile === undefined) return none;
  const status = await agentCopyStatus(local).catch(ignoreErrors(Failure));
  if (status !== 'changed' && status !== 'unchanged') return none;
  const recovery = await readRecoveryFile(recoveryFile);
  const isOnlyBackup = recovery.destination === undefined;
  // The bucket of another cluster can be verified from any host.
  if (recovery.cluster !== local.topology.name && !isOnlyBackup) return none;
  const copies = await progress.phase("Fetch and decrypt the agents' copies", () =>
    verifyStateCopies(local, recovery.passphrase),
  );
  return { copies, isOnlyBackup };
}

function withoutBucket(local: Cluster | undefined): BucketView {
  const hasBucket = local?.topology.snapshots?.s3 !== undefined;
  return {
    document: { state: null, snapshot: null },
    lines: [],
    problems: hasBucket ? ['the recovery file does not name the bucket'] : [],
    notes: hasBucket ? [String(nextStep(refusalAdvice.addDestinationToRecoveryFile().next))] : [],
  };
}

async function verifyBucket(
  context: CommandContext,
  local: Cluster | undefined,
  flags: CliOptions<'backup verify'>,
): Promise<BucketView> {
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
  return {
    document: { state: { name, at }, snapshot: snapshot ?? null },
    problems,
    lines: [
      `state:    ${name}, decrypted and authenticated`,
      `snapshot: ${snapshot === undefined ? 'none' : `${snapshot.name}, encrypted to ${snapshot.matchesKey ? 'this' : 'another'} key`}`,
    ],
    notes: [
      ...absentKeyWarnings(Object.keys(backup.files)),
      ...(snapshot?.matchesKey === false
        ? [`if the agents still have the previous key, first run: ${suggestedApplyCommand()}`]
        : []),
      snapshot?.matchesKey === true && !isDiscarded && !snapshot.defective
        ? `to test a restore: ${coordinator()} snapshot verify s3:latest --recovery-file ${shellQuote(flags.recoveryFile!)}`
        : `to upload a snapshot now: ${coordinator()} snapshot upload`,
    ],
  };
}

export async function fetchStateBackup(
  { progress }: CommandContext,
  name: string,
  { recoveryFile, credentialsFile }: CliOptions<'backup verify'>,
) {
  if (recoveryFile === undefined) throw missingOption('--recovery-file');
  // Only a readable recovery file can name a bucket, so its errors come first.
  const recovery = await readRecoveryFile(recoveryFile);
  if (credentialsFile === undefined) throw missingOption('--credentials-file');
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

function missingOption(option: string): Failure {
  return new Failure({ exit: 'usage', what: `${option} is required`, ...refusalAdvice.recoveryFileNeeded() });
}
