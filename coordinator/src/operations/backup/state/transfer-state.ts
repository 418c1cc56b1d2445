/** Exports and imports the state directory, including the CA keys, as an encrypted file. */

import { open } from 'node:fs/promises';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { readInputFile } from '../../../base/input-file.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { readIntactStateFiles } from '../../../cluster/state-check/check-state.js';
import { appendAuditEntry } from '../../../store/audit/audit.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import { saveBackupReceipt, stateDigest } from '../../../store/state/backup-receipt.js';
import { updateLocalReceipt } from '../../../store/state/local-receipt.js';
import { StateDir } from '../../../store/state/state-dir.js';
import {
  decryptStateFiles,
  encryptStateFiles,
  passphraseCharsMin,
  type StateFiles,
} from '../../../store/state/state-encryption.js';
import { writeStateFiles } from '../../../store/state/state-files.js';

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

/** Creates the state directory from an export. */
export async function unpackStateExport(
  { stateDir, progress }: CommandContext,
  file: string,
  promptPassphrase: () => Promise<string>,
): Promise<void> {
  const text = String(
    await readInputFile(
      file,
      (why) => new Failure({ exit: 'usage', what: `cannot read ${file} (${why})` }),
      exportBytesMax,
    ),
  );
  const passphrase = await promptPassphrase();
  await createStateFromFiles(
    stateDir,
    await progress.phase('Decrypt', () => decryptStateFiles(text, passphrase, file)),
    file,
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
    if ('backup-key.json' in files)
      await saveBackupReceipt(state, { sha256: stateDigest(files), uploads: [] });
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
