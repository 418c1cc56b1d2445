/** Renders and writes the topology of an inspected cluster. */
import { writeFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { linuxFiles } from '@etcd-agent/platform';
import { stringify } from 'yaml';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { Failure } from '../../../base/failure.js';
import { inspectedClusterComment } from '../../../store/topology/inspected-cluster.js';
import { parseTopology } from '../../../store/topology/read.js';
import type { TopologyDraft } from './plan/draft-topology.js';

/** Throws Failure if the result is not a valid topology, for example because a member has no usable address. */
export function renderTopology(
  { document, authorities, omitted }: TopologyDraft,
  clusterId: string,
  blocker?: string,
): string {
  const list = (title: string, lines: readonly string[]) =>
    lines.length === 0 ? [] : ['', title, ...lines.map((line) => `  - ${line}`)];
  const comments = [
    `${inspectedClusterComment(clusterId)} Use it with init and install to inspect the hosts.`,
    blocker ??
      'Then run adopt take to put that cluster under management. bootstrap always creates a new, empty cluster.',
    ...list('The cluster uses these CAs, which adopt take keeps trusting:', authorities),
    ...list('Not expressed in this file:', omitted),
  ];
  // The comments quote names from the cluster, which must not be able to start a new line.
  const head = comments.map((line) => `# ${line.replace(/[\p{Cc}\u2028\u2029]/gu, '?')}`.trimEnd());
  const text = `${head.join('\n')}\n${stringify(document, { lineWidth: 0, aliasDuplicateObjects: false })}`;
  try {
    parseTopology(text, 'the generated topology', () => '');
  } catch (cause) {
    if (!(cause instanceof Failure)) throw cause;
    throw new Failure(
      {
        exit: 'failed',
        what: 'this cluster cannot be described as a topology',
        where: cause.parts.where ?? [],
        next: 'run the command without --write to see the findings',
      },
      { cause },
    );
  }
  return text;
}

/** Throws Failure if `writeTopology` would not be allowed to write the file. */
export async function checkTopologyWritable(file: string, mayReplace: boolean): Promise<void> {
  const [target, directory] = await Promise.all([
    linuxFiles.stat(resolve(file)),
    linuxFiles.stat(dirname(resolve(file))),
  ]);
  if (directory.kind !== 'directory')
    throw new Failure({
      exit: 'usage',
      what: `cannot write ${file}: its directory is missing or inaccessible`,
      ...refusalAdvice.noDirectory(),
    });
  if (target.kind === 'missing' || (target.kind === 'file' && mayReplace)) return;
  if (target.kind !== 'file')
    throw new Failure({
      exit: 'usage',
      what: `${file} is not a regular file`,
      ...refusalAdvice.fileExists(),
    });
  throw new Failure({
    exit: 'refused',
    what: `${file} already exists`,
    next: 'choose a different file name, or add --force to replace the file',
  });
}

export async function writeTopology(file: string, text: string, mayReplace: boolean): Promise<void> {
  if (mayReplace) return linuxFiles.writeAtomic(resolve(file), text, { mode: 0o644 });
  await writeFile(file, text, { flag: 'wx', flush: true }).catch((cause: NodeJS.ErrnoException) => {
    throw new Failure(
      { exit: 'failed', what: `cannot write ${file} (${cause.code})`, ...refusalAdvice.fileExists() },
      { cause },
    );
  });
}
