/** Plans `monitoring export`. A file is replaced only if an earlier export wrote it and it has not been edited since. */
import { nameSchema } from '@etcd-agent/protocol';
import { shellQuote } from '../../../../base/advice/shell-quote.js';
import { rerunCommand, rerunCommandWithArgument } from '../../../../base/advice/suggested-commands.js';
import type { Remedy } from '../../../../base/failure.js';
import { Failure } from '../../../../base/failure.js';

export interface MonitoringExportOptions {
  /** The name of the monitor certificate. */
  readonly name?: string | undefined;
  /** The directory's path on the Prometheus host, or `.` for relative paths. */
  readonly path?: string | undefined;
  readonly docsUrl?: string | undefined;
}

/** Records what was exported to a directory. */
export interface ExportManifest {
  readonly cluster: string;
  readonly options: MonitoringExportOptions;
  /** The SHA-256 digests that an unedited file can have: the new one and, in case of an interruption, the previous one. */
  readonly digests: Readonly<Record<string, readonly string[]>>;
}

export type ExportDirectoryState =
  | { readonly kind: 'missing' | 'empty' | 'noParent' | 'notDirectory' | 'foreign' }
  | { readonly kind: 'exported'; readonly manifest: ExportManifest };

export interface ExportFileFacts {
  readonly name: string;
  readonly text: string;
  readonly digest: string;
  /** Undefined if the file does not exist. */
  readonly existing: { readonly digest: string; readonly isLink: boolean } | undefined;
}

/** `edited`: the file is kept, and the current version is written next to it. */
export type ExportFileAction = 'created' | 'updated' | 'unchanged' | 'edited';

export interface ExportFilesPlan {
  readonly files: readonly {
    readonly name: string;
    readonly text: string;
    readonly action: ExportFileAction;
  }[];
  readonly digests: ExportManifest['digests'];
}

/** Checks that the cluster can be exported to `directory`, as it was typed. Returns the previous export's manifest. */
export function previousExportManifest(
  directory: string,
  state: ExportDirectoryState,
  cluster: string,
): ExportManifest | undefined {
  switch (state.kind) {
    case 'missing':
    case 'empty':
      return undefined;
    case 'noParent':
      throw new Failure({
        exit: 'usage',
        what: `the parent directory of ${directory} does not exist`,
        next: `check the path; if it is correct: mkdir -p ${shellQuote(directory)} && ${rerunCommand()}`,
      });
    case 'notDirectory':
      throw usage(`${directory} is not a directory`);
    case 'foreign':
      throw new Failure({
        exit: 'refused',
        what: `${directory} is not empty and does not contain an earlier export`,
        ...exportElsewhereAdvice({
          dir: directory,
          path: `${directory.replace(/\/+$/, '')}/etcd-${cluster}`,
        }),
      });
    case 'exported':
      if (state.manifest.cluster === cluster) return state.manifest;
      throw new Failure({
        exit: 'refused',
        what: `${directory} contains the export of cluster ${state.manifest.cluster}, not of ${cluster}`,
        ...exportElsewhereAdvice({ dir: directory, path: `${directory.replace(/\/+$/, '')}-${cluster}` }),
      });
  }
}

/** Validates the options. An omitted option keeps its value from the previous export. */
export function resolveExportOptions(
  given: MonitoringExportOptions,
  previous: MonitoringExportOptions = {},
): MonitoringExportOptions {
  const { name = previous.name, path = previous.path, docsUrl = previous.docsUrl } = given;
  const parsed = nameSchema.optional().safeParse(name);
  if (!parsed.success) throw usage(`--name ${JSON.stringify(name)} ${parsed.error.issues[0]!.message}`);
  // Prometheus treats the path of a target file as a glob pattern.
  if (path !== undefined && !/^(\.|\/[^*?[\\\p{Cc}]*)$/u.test(path))
    throw usage(`--path ${JSON.stringify(path)} must be an absolute path without wildcards, or "."`);
  // Prometheus expands {{ }} in annotations, and each alert appends its own fragment.
  if (docsUrl !== undefined && !/^(https?|file):\/\/[^\s#{}\p{Cc}]+$/u.test(docsUrl))
    throw usage(
      `--docs-url ${JSON.stringify(docsUrl)} must be an http, https or file URL without a fragment`,
    );
  return { name, path, docsUrl };
}

export function planExportFiles(
  facts: readonly ExportFileFacts[],
  known: ExportManifest['digests'] = {},
): ExportFilesPlan {
  const planned = facts.map((file) => ({ ...file, action: actionFor(file, known[file.name] ?? []) }));
  const digests = planned.map(({ name, digest, existing, action }) => [
    name,
    action === 'updated' ? [digest, existing!.digest] : [digest],
  ]);
  return {
    files: planned.map(({ name, text, action }) => ({ name, text, action })),
    digests: Object.fromEntries(digests),
  };
}

function actionFor({ digest, existing }: ExportFileFacts, known: readonly string[]): ExportFileAction {
  if (existing === undefined) return 'created';
  if (existing.digest === digest) return 'unchanged';
  return known.includes(existing.digest) && !existing.isLink ? 'updated' : 'edited';
}

function usage(what: string): Failure {
  return new Failure({ exit: 'usage', what });
}

/** `dir` is the directory as it was typed, and `path` is the one to use instead. */
function exportElsewhereAdvice({ dir, path }: { readonly dir: string; readonly path: string }): Remedy {
  return { cause: 'each cluster needs a directory of its own', next: rerunCommandWithArgument(dir, path) };
}
