/** Reads and writes the directory of `monitoring export`. */
import { dirname, join } from 'node:path';
import { linuxFiles } from '@etcd-agent/platform';
import * as z from 'zod';
import type { ExportDirectoryState, ExportManifest } from './plan/plan-export.js';

const manifestName = '.etcd-agent-export';

const manifestSchema = z.object({
  cluster: z.string(),
  options: z.object({ name: z.string(), path: z.string(), docsUrl: z.string() }).partial(),
  digests: z.record(z.string(), z.array(z.string())),
});

export interface ExistingFile {
  readonly text: string;
  readonly isLink: boolean;
  readonly mode: number;
  readonly owner: { readonly uid: number; readonly gid: number };
}

export async function inspectExportDirectory(directory: string): Promise<ExportDirectoryState> {
  const { kind } = await linuxFiles.stat(directory);
  if (kind === 'missing')
    return {
      kind: (await linuxFiles.stat(dirname(directory))).kind === 'directory' ? 'missing' : 'noParent',
    };
  // If access is denied, `list` reports it.
  if (kind !== 'directory' && kind !== 'denied') return { kind: 'notDirectory' };
  const names = await linuxFiles.list(directory);
  // An interrupted first run can leave the manifest's temporary file.
  if (names.every((name) => name.startsWith(`.${manifestName}.`))) return { kind: 'empty' };
  const manifest = parseManifest((await readExistingFile(directory, manifestName))?.text ?? '');
  return manifest === undefined ? { kind: 'foreign' } : { kind: 'exported', manifest };
}

export async function readExistingFile(directory: string, name: string): Promise<ExistingFile | undefined> {
  const path = join(directory, name);
  const status = await linuxFiles.stat(path);
  if (status.kind === 'missing') return undefined;
  const text = await linuxFiles.readText(path);
  if (!('mode' in status)) return undefined;
  return { text, isLink: status.link, mode: status.mode, owner: { uid: status.uid, gid: status.gid } };
}

/** Creates the directory if necessary. Prometheus runs as another user, so only the key is private. */
export async function writeExportManifest(directory: string, manifest: ExportManifest): Promise<void> {
  if (!(await linuxFiles.exists(directory))) await linuxFiles.makeDirectory(directory, { mode: 0o755 });
  await writeExportedFile(directory, manifestName, `${JSON.stringify(manifest, null, 2)}\n`);
}

/** Writes a file with the owner and mode of the one that it replaces, so that Prometheus can still read it. */
export async function writeExportedFile(
  directory: string,
  name: string,
  text: string,
  { mode, owner }: { readonly mode: number; readonly owner?: ExistingFile['owner'] } = { mode: 0o644 },
): Promise<void> {
  const uid = process.getuid?.();
  const canKeepOwner = owner !== undefined && (uid === 0 || uid === owner.uid);
  await linuxFiles.writeAtomic(join(directory, name), text, canKeepOwner ? { mode, owner } : { mode });
}

function parseManifest(text: string): ExportManifest | undefined {
  try {
    return manifestSchema.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}
