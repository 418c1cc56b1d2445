/** Exports and imports the state directory, including the CA keys, as an encrypted file. */
import { open, readFile } from 'node:fs/promises';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { openCluster } from '../../cluster/core/open-cluster.js';
import { audit } from '../../store/audit/audit.js';
import { passphraseCharsMin, type StateFiles, seal, unseal } from '../../store/state/sealed.js';
import { StateDir } from '../../store/state/state-dir.js';

const folders = ['ca', 'admin', 'link', 'nodes', 'tokens', 'cfssl'] as const;

/** Exports the state directory to an encrypted file, and returns the cluster name. */
export async function writeExport(
  { stateDir, progress }: CommandContext,
  file: string,
  askPassphrase: () => Promise<string>,
): Promise<string> {
  const { state, topology } = await openCluster(stateDir);
  const passphrase = await askPassphrase();
  if (passphrase.length < passphraseCharsMin) {
    throw new Failure({
      exit: 'usage',
      what: `the passphrase is shorter than ${passphraseCharsMin} characters`,
      cause: 'the passphrase protects the CA keys of the cluster',
    });
  }
  await state.whileLocked('coordinator state export', async () => {
    const files = await collect(state);
    const sealed = await progress.phase('Encrypt', () => seal(files, topology.name, passphrase));
    await writeNew(file, sealed);
    await audit(state, { action: 'state export', outcome: 'ok', detail: { file } });
  });
  return topology.name;
}

/** Creates the state directory from an export. */
export async function unpackExport(
  { stateDir, progress }: CommandContext,
  file: string,
  askPassphrase: () => Promise<string>,
): Promise<void> {
  const text = await readFile(file, 'utf8').catch((error: NodeJS.ErrnoException) => {
    throw new Failure({ exit: 'usage', what: `cannot read ${file} (${error.code})` }, { cause: error });
  });
  const passphrase = await askPassphrase();
  const files = await progress.phase('Decrypt', () => unseal(text, passphrase, file));
  const { state, lock } = await StateDir.create(stateDir, 'coordinator state import');
  try {
    await restore(state, files);
    await audit(state, { action: 'state import', outcome: 'ok', detail: { file } });
  } finally {
    await lock.release();
  }
}

async function collect(state: StateDir): Promise<StateFiles> {
  const files: Record<string, string> = {};
  for (const name of await state.names()) {
    if (
      /^(cluster\.yaml|audit\.jsonl|snapshots\.json|bootstrap.*\.json|before-adoption\.json|backup-key\.json)$/.test(
        name,
      )
    )
      files[name] = (await state.text(name))!;
  }
  for (const folder of folders) {
    for (const name of await state.names(folder))
      files[`${folder}/${name}`] = (await state.text(folder, name))!;
  }
  return files;
}

/** Writes the imported files. The topology goes last, because its presence marks the state directory as complete. */
async function restore(state: StateDir, files: StateFiles): Promise<void> {
  const names = Object.keys(files).sort(
    (a, b) => Number(a === 'cluster.yaml') - Number(b === 'cluster.yaml'),
  );
  for (const folder of new Set(
    names.filter((name) => name.includes('/')).map((name) => name.split('/')[0]!),
  )) {
    await state.makeDirectory(folder);
  }
  for (const name of names) await state.write(files[name]!, ...name.split('/'));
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
      throw new Failure({ exit: 'refused', what: `${file} already exists`, ...refusals.fileExists() });
    throw new Failure({ exit: 'failed', what: `cannot write ${file} (${code})` }, { cause: error });
  }
}
