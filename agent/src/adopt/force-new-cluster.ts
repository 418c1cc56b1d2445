/**
 * Searches the previous launcher's files for `force-new-cluster`, with which etcd leaves its cluster at every start. The
 * running process is no evidence, because a rollback starts etcd from the files, and those can change at any time.
 */
import { join } from 'node:path';
import type { AgentHost } from '../host/agent-host.js';
import { adoptionBackupPath, type TakeoverJournal } from './journal.js';
import type { AdoptionSystem } from './system.js';

type Host = Pick<AgentHost, 'files' | 'paths'>;
type Launch = Pick<TakeoverJournal, 'launcher' | 'saved'>;

/** The flag without a value. */
const bareFlag = /(?<![\w-])--?force-new-cluster(?![\w=-])/;
/** A true value in a flag, a variable, a YAML or JSON key, or the `env` of a pod. */
const assignment =
  /force[-_]new[-_]cluster["']?(?:[ \t]*[=:]|,?\s+"?value"?:)[ \t]*\\?["']?(?:1|t|true|y|yes|on)\b/i;
/** An environment file, a configuration file, a program, or a script that a shell runs or includes. */
const reference =
  /(?:EnvironmentFile|ExecStart|config[-_]file(?:,?\s+value)?|\bsource|\b(?:ba)?sh|^\s*\.)["']?[\s=:,]+[-@+!\s"']*(\/[^\s"',;\]]+)/gim;
const fileBytesMax = 256 * 1024;
/** The directories that systemd searches after that of the local units. */
const otherUnitDirectories = ['run', 'usr/local/lib', 'usr/lib', 'lib'];

/**
 * Returns the file to edit, which is the backup of a file that the takeover has replaced. An unreadable file is skipped.
 * @param knownFiles the files from which the running etcd was started
 */
export async function findForceNewCluster(
  host: Host,
  { unitDirectory }: Pick<AdoptionSystem, 'unitDirectory'>,
  launch: Launch,
  knownFiles: readonly string[] = [],
): Promise<string | undefined> {
  const { launcher } = launch;
  const paths = new Set(knownFiles);
  if (launcher.kind === 'staticPod') paths.add(launcher.manifest);
  else if (unitDirectory !== undefined)
    for (const path of await unitFiles(host, launch, unitDirectory, launcher.name)) paths.add(path);
  // The loop also visits the paths that it adds.
  for (const path of paths) {
    const source = restoredFrom(host, launch, path);
    const text = source === undefined ? '' : await readWithoutComments(host, source);
    if (bareFlag.test(text) || assignment.test(text)) return source;
    for (const [, named] of text.matchAll(reference)) paths.add(named!);
  }
  return undefined;
}

/** Returns the unit file that systemd would load after a rollback, and all drop-ins, including those of a template. */
async function unitFiles(host: Host, launch: Launch, units: string, unit: string): Promise<string[]> {
  const directories = [
    units,
    ...otherUnitDirectories.map((prefix) => join(units, '../../..', prefix, 'systemd/system')),
  ];
  const candidates = [...new Set([unit, unit.replace(/@.*\./, '@.')])].flatMap((name) =>
    directories.map((directory) => join(directory, name)),
  );
  const found: string[] = [];
  for (const path of candidates) {
    const source = restoredFrom(host, launch, path);
    if (found.length === 0 && source !== undefined && (await host.files.stat(source)).kind === 'file')
      found.push(path);
  }
  for (const directory of candidates.map((path) => `${path}.d`)) {
    const present = (await host.files.list(directory).catch(() => [])).map((name) => join(directory, name));
    const saved = launch.saved.map(({ path }) => path).filter((path) => path.startsWith(`${directory}/`));
    found.push(...[...present, ...saved].filter((path) => path.endsWith('.conf')));
  }
  return found;
}

/** Returns the file that has the content of `path` after a rollback, or undefined if the rollback deletes it. */
function restoredFrom(host: Host, { saved }: Launch, path: string): string | undefined {
  const entry = saved.find((each) => each.path === path);
  if (entry === undefined) return path;
  if (entry.kind === 'link')
    return entry.target.startsWith('/') ? entry.target : join(path, '..', entry.target);
  return entry.kind === 'file' ? adoptionBackupPath(host, path) : undefined;
}

/** Returns an empty text for anything but a small text file. */
async function readWithoutComments({ files }: Host, path: string): Promise<string> {
  if ((await files.stat(path)).kind !== 'file') return '';
  const text = await files.readText(path, fileBytesMax).catch(() => '');
  return text.includes('\0') ? '' : text.replace(/^\s*[#;].*|\s#.*/gm, '');
}
