/**
 * Lets a state directory replace copies that have other changes, after a conflict or a theft. The certificates and
 * revocations of those copies are merged, and the copies are kept in `discarded/`.
 */

import { newerCopyAdvice } from '../../../base/advice/state-copies.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { readIntactStateFiles } from '../../../cluster/state-check/check-state.js';
import type { AgentStateCopy } from '../../../cluster/state-copies/read-copy.js';
import { appendAuditEntry } from '../../../store/audit/audit.js';
import { readBackupKey } from '../../../store/state/backup-key.js';
import { labelBackup } from '../../../store/state/local-receipt.js';
import {
  type ComparedCopy,
  type FoundCopy,
  type PullPolicy,
  planPull,
  planPush,
} from '../../../store/state/plan/plan-sync.js';
import { backupKeyFile } from '../../../store/state/state-digest.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import { encryptStateFiles } from '../../../store/state/state-encryption.js';
import { onlyStateFiles, readDigestedFiles, replaceStateFiles } from '../../../store/state/state-files.js';
import { promptForConfirmation } from '../../runner/confirm.js';
import { declinedFailure } from '../../runner/run-change.js';
import { type BucketCopy, tryReadBucketCopy } from '../bucket/bucket-copy.js';
import { describeConflict } from './describe-changes.js';
import { newerCopyFile, refreshState } from './refresh-state.js';
import { lacksRunningCas } from './running-cas.js';
import { readAgentCopies } from './send-copies.js';

const directory = 'discarded';

/** Throws Failure unless the operator agrees. */
export async function discardNewerCopies(
  context: CommandContext,
  cluster: Cluster,
  yes: boolean,
): Promise<void> {
  const { terminal } = context;
  const { state } = cluster;
  if (await lacksRunningCas(cluster))
    throw new Failure({
      exit: 'refused',
      what: 'the cluster uses newer CAs than this state directory, and only the other copies have their keys',
      next: `${coordinator()} state refresh --discard-local`,
    });
  const found = await readCopies(cluster);
  const local = await readDigestedFiles(state);
  const { newer } = planPush(local, found);
  if (newer.length === 0) return;
  for (const line of await describeConflict(local, newer)) terminal.show(line);
  const unreadable = newer.filter(({ relation }) => relation === 'unknown');
  if (unreadable.length > 0)
    terminal.show(
      warning(
        'requested',
        `${newerCopyAdvice(unreadable).what}; if the key was rotated, this brings the previous key back, and the certificates in that copy cannot be revoked`,
      ),
    );
  const question = `Replace the copies on ${newer.map(({ holder }) => holder).join(', ')} with the configuration in ${state.path}?`;
  if (!yes && !(await promptForConfirmation({ question }, terminal))) throw declinedFailure();
  await state.whileLocked('coordinator backup state', () => overrule(state, newer));
  terminal.show(`the replaced copies are kept in ${state.file(directory)}`);
  const { changes } = await refreshState(context, { copies: 'none' });
  if (changes.length === 0) return;
  terminal.show('the cluster keeps running these changes, until you apply a topology that reverts them:');
  for (const change of changes) terminal.show(`  ${change}`);
}

/** Prepares to replace whatever a stolen directory has written. The caller must hold the state lock. */
export async function discardForeignCopies({ terminal }: CommandContext, cluster: Cluster): Promise<void> {
  const { state } = cluster;
  const { newer } = planPush(await readDigestedFiles(state), await readCopies(cluster));
  if (newer.length === 0) return;
  await overrule(state, newer);
  terminal.show(
    warning(
      'requested',
      `another directory wrote the copy of the state on ${newer.map(({ holder }) => holder).join(', ')}; it is now in ${state.file(directory)}`,
    ),
  );
}

/**
 * Merges what is safe to take from a directory that may be stolen, while the key still opens its copies. Returns the
 * copies that have other changes too. The caller must hold the state lock.
 */
export async function mergeBeforeKeyRotation(cluster: Cluster): Promise<readonly ComparedCopy[]> {
  const found = await readCopies(cluster);
  const { state } = cluster;
  for (const each of found) if ('at' in each && each.version) await labelBackup(state, each.at, each.version);
  if (planPush(await readDigestedFiles(state), found).newer.length === 0) return [];
  const unresolved = await pull(state, found, 'certificatesOnly');
  for (const each of found)
    if ('at' in each && !unresolved.some(({ holder }) => holder === each.holder))
      await labelBackup(state, each.at, undefined);
  return unresolved;
}

/**
 * Saves the first readable copy under the new key, because the previous recovery file may be lost. Returns its path.
 * The caller must hold the state lock.
 */
export async function saveUnderNewKey(
  { state, topology }: Cluster,
  copies: readonly FoundCopy[],
): Promise<string | undefined> {
  for (const { copy } of copies) {
    if (copy.kind !== 'decrypted') continue;
    const files = { ...copy.files, [backupKeyFile]: (await state.text(backupKeyFile))! };
    const { passphrase } = (await readBackupKey(state))!;
    await state.write(await encryptStateFiles(files, topology.name, passphrase), newerCopyFile);
    return state.file(newerCopyFile);
  }
  return undefined;
}

async function readCopies(cluster: Cluster): Promise<(AgentStateCopy | BucketCopy)[]> {
  return (await Promise.all([readAgentCopies(cluster), tryReadBucketCopy(cluster)])).flat();
}

async function overrule(state: StateDir, newer: readonly (AgentStateCopy | BucketCopy)[]): Promise<void> {
  for (const { holder, copy } of newer) if ('text' in copy) await setAside(state, holder, copy.text);
  await pull(state, newer, 'keepLocal');
  for (const each of newer) if ('at' in each) await labelBackup(state, each.at, undefined);
  const detail = { discarded: newer.map(({ holder }) => holder) };
  await appendAuditEntry(state, { action: 'backup state', outcome: 'ok', detail });
}

/** Returns the unresolved copies. */
async function pull(
  state: StateDir,
  found: readonly FoundCopy[],
  policy: PullPolicy,
): Promise<readonly ComparedCopy[]> {
  const local = onlyStateFiles(await readIntactStateFiles(state));
  const { files, unresolved } = planPull(local, found, policy, new Date().toISOString());
  await replaceStateFiles(state, local, files);
  return unresolved;
}

async function setAside(state: StateDir, holder: string, text: string): Promise<void> {
  const time = new Date().toISOString().replace(/[:.]/g, '');
  const name = `${holder.startsWith('s3:') ? 's3' : holder}-${time}.state`;
  await state.makeDirectory(directory);
  await state.write(text, directory, name);
}
