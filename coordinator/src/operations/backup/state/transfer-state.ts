/** Exports and imports the state directory, including the CA keys, as an encrypted file. */

import { open } from 'node:fs/promises';
import { ignoreErrors } from '@etcd-agent/platform';
import { readLenientYaml } from '@etcd-agent/strict-yaml';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { readInputText } from '../../../base/input-file.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { checkStateFiles, readIntactStateFiles } from '../../../cluster/state-check/check-state.js';
import { appendAuditEntry } from '../../../store/audit/audit.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import { saveBackupReceipt } from '../../../store/state/backup-receipt.js';
import { DamagedStateFailure } from '../../../store/state/damaged-file.js';
import { destructionFile } from '../../../store/state/leftovers.js';
import { labelBackup, updateLocalReceipt } from '../../../store/state/local-receipt.js';
import type { FoundCopy } from '../../../store/state/plan/plan-sync.js';
import { headOf, historyOf, includesVersion } from '../../../store/state/plan/state-history.js';
import { refuseBackupOfOtherCluster } from '../../../store/state/select-cluster.js';
import { backupKeyFile, stateDigest } from '../../../store/state/state-digest.js';
import { StateDir } from '../../../store/state/state-dir.js';
import {
  decryptStateFiles,
  encryptStateFiles,
  exportTimeOf,
  passphraseCharsMin,
  type StateFiles,
} from '../../../store/state/state-encryption.js';
import { onlyStateFiles, readDigestedFiles, writeStateFiles } from '../../../store/state/state-files.js';

/** An export includes the audit log. Node.js cannot create a much longer string. */
const exportBytesMax = 500 * 1024 ** 2;

/** Exports the state directory to an encrypted file, and returns the cluster name. */
export async function writeStateExport(
  { stateDir, progress }: CommandContext,
  file: string,
  promptPassphrase: () => Promise<string>,
): Promise<string> {
  const { state, topology } = await openCluster(stateDir);
  const passphrase = await promptPassphrase();
  if (passphrase.length < passphraseCharsMin) {
    throw new Failure({
      exit: 'usage',
      what: `the passphrase is shorter than ${passphraseCharsMin} characters`,
      cause: 'the passphrase protects the CA keys of the cluster',
    });
  }
  await state.whileLocked('coordinator state export', async () => {
    const files = await readIntactStateFiles(state);
    const encrypted = await progress.phase('Encrypt', () =>
      encryptStateFiles(files, topology.name, passphrase),
    );
    await writeNew(file, encrypted);
    await updateLocalReceipt(state, { exported: stateDigest(files) });
    await appendAuditEntry(state, { action: 'state export', outcome: 'ok', detail: { file } });
  });
  return topology.name;
}

export interface ImportSource {
  /** A file, or a name in the bucket. */
  readonly name: string;
  /** The time of the export. */
  readonly at: string;
  readonly files: StateFiles;
}

/** Decrypts an export. */
export async function readStateExport(
  { progress }: CommandContext,
  file: string,
  promptPassphrase: (text: string) => Promise<string>,
): Promise<ImportSource> {
  const text = await readInputText(
    file,
    (why) => new Failure({ exit: 'usage', what: `cannot read ${file} (${why})` }),
    exportBytesMax,
  );
  const passphrase = await promptPassphrase(text);
  const files = await progress.phase('Decrypt', () => decryptStateFiles(text, passphrase, file));
  return { name: file, at: exportTimeOf(text)!, files };
}

/**
 * Creates the state directory from the files. If it already has another version of that state, leaves it as it is and
 * returns the files as a copy for `refreshState`.
 */
export async function importStateFiles(
  stateDir: string,
  { name: source, at, files }: ImportSource,
): Promise<FoundCopy | undefined> {
  const { name } = (readLenientYaml(files['cluster.yaml'] ?? '', 'failsafe') ?? {}) as { name?: string };
  refuseBackupOfOtherCluster(stateDir, source, name);
  const state = await StateDir.open(stateDir).catch(ignoreErrors(Failure));
  if (state === undefined || !(await isSameCluster(state, files))) {
    await createStateFromFiles(stateDir, files, source);
    return undefined;
  }
  const damaged = await checkStateFiles(files);
  if (damaged.length > 0) throw new DamagedStateFailure(source, damaged);
  // The file may be the bucket's newest backup, which this directory's key does not open.
  await state.whileLocked('coordinator state import', () => labelBackup(state, at, headOf(historyOf(files))));
  return {
    holder: source,
    copy: { kind: 'decrypted', files: onlyStateFiles(files), text: source },
  };
}

/** A name proves nothing, because a new cluster may have reused it. */
async function isSameCluster(state: StateDir, files: StateFiles): Promise<boolean> {
  if (!(backupKeyFile in files) || (await state.names()).includes(destructionFile)) return false;
  const local = await readDigestedFiles(state);
  const theirs = historyOf(files);
  return (
    ['ca/agent-ca-key.pem', backupKeyFile].some((path) => local[path] === files[path]) ||
    historyOf(local).some((version) => includesVersion(theirs, version))
  );
}

/** Creates the state directory from the files of an export or a backup. */
export async function createStateFromFiles(
  stateDir: string,
  files: StateFiles,
  source: string,
): Promise<void> {
  const { state, lock } = await StateDir.create(stateDir, 'coordinator state import');
  try {
    // The imported state may be old, so it must not become the newest backup until a command changes it.
    if (backupKeyFile in files) await saveBackupReceipt(state, { sha256: stateDigest(files), uploads: [] });
    await updateLocalReceipt(state, { exported: stateDigest(files) });
    await writeStateFiles(state, files);
    await appendAuditEntry(state, {
      action: loggedActions.stateImport,
      outcome: 'ok',
      detail: { file: source },
    });
  } finally {
    await lock.release();
  }
}

/** Creates the file with mode 0600. Never overwrites an existing file. */
async function writeNew(file: string, text: string): Promise<void> {
  try {
    const handle = await open(file, 'wx', 0o600);
    try {
      await handle.writeFile(text);
      await handle.sync();
    } finally {
      await handle.close();
    }
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EEXIST')
      throw new Failure({ exit: 'refused', what: `${file} already exists`, ...refusalAdvice.fileExists() });
    throw new Failure({ exit: 'failed', what: `cannot write ${file} (${code})` }, { cause: error });
  }
}
