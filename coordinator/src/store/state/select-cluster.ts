/**
 * Selects a command's state directory. The first cluster of a host uses the default directory, and each further one gets a
 * directory beside it, so that nothing done to one directory affects another cluster.
 */

import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { nameSchema } from '@etcd-agent/protocol';
import { decodeText, readLenientYaml } from '@etcd-agent/strict-yaml';
import { shellQuote } from '../../base/advice/shell-quote.js';
import { rerunCommandForCluster, selectedCluster } from '../../base/advice/suggested-commands.js';
import { Failure } from '../../base/failure.js';
import { inputBytesMax } from '../../base/input-file.js';
import { type HostList, sharedHosts } from '../topology/shared-hosts.js';
import { destructionFile } from './leftovers.js';
import { defaultStateDir, explicitStateDir, furtherClustersDir } from './state-dir.js';

export interface ClusterChoice {
  /** The values of `--state`, `--cluster` and `-f`. */
  readonly state?: string | undefined;
  readonly cluster?: string | undefined;
  readonly file?: string | undefined;
  /** Whether the command may create the state of an unknown cluster. */
  readonly createsState?: boolean | undefined;
}

export interface SelectedCluster {
  readonly stateDir: string;
  /** Set if a command without `--cluster` could mean another cluster. */
  readonly name?: string | undefined;
}

/** A state directory that is in use. The name is unknown if its files are damaged. */
interface KnownCluster extends HostList {
  readonly stateDir: string;
  readonly name: string | undefined;
}

/** An option takes precedence over an environment variable, except that a file never overrides `COORDINATOR_STATE`. */
export function selectCluster(choice: ClusterChoice, environment = process.env): SelectedCluster {
  const explicit = explicitStateDir(choice.state, choice.cluster === undefined ? environment : {});
  if (explicit !== undefined) return { stateDir: explicit };
  const first = defaultStateDir(environment);
  const variable = environment.COORDINATOR_CLUSTER || undefined;
  const further = subdirectories(furtherClustersDir(first));
  if (further.length === 0 && (choice.cluster ?? choice.file ?? variable) === undefined)
    return { stateDir: first };

  const known = [first, ...further].flatMap(
    (stateDir) => readKnownCluster(stateDir, stateDir === first) ?? [],
  );
  const described = choice.file === undefined ? undefined : readOutline(choice.file);
  refuseContradiction(choice, described?.name);
  const wanted = described?.name ?? choice.cluster ?? variable;
  const firstCluster = known.find(({ stateDir }) => stateDir === first);
  const found =
    wanted === undefined
      ? firstCluster
      : (known.find(({ name }) => name === wanted) ??
        // The command then refuses the other name, or reports the damage.
        known.find((each) => described !== undefined && sharedHosts(each, described).length > 0) ??
        known.find(({ name }) => described !== undefined && name === undefined));
  if (found !== undefined) {
    if (described !== undefined && found.name === described.name)
      refuseHostsOfOthers(choice.file!, described, found, known);
    const isAmbiguous =
      known.length > 1 || found !== firstCluster || (choice.cluster ?? variable) !== undefined;
    return { stateDir: found.stateDir, name: isAmbiguous ? found.name : undefined };
  }
  if (wanted === undefined) {
    // An invalid file is reported by the command.
    if (known.length === 0 || choice.createsState) return { stateDir: first };
    throw unknownCluster('this host has no default cluster', known);
  }
  if (!nameSchema.safeParse(wanted).success)
    throw unknownCluster(`${JSON.stringify(wanted)} is not a valid cluster name`, known);
  const own = join(furtherClustersDir(first), wanted);
  // The directory of a destroyed cluster still has its files.
  if (further.includes(own)) return { stateDir: own, name: wanted };
  if (known.length === 0) return { stateDir: first, name: choice.cluster ?? (variable && wanted) };
  if (!choice.createsState) throw unknownCluster(`this host has no cluster ${wanted}`, known);
  return { stateDir: firstCluster === undefined ? first : own, name: wanted };
}

/** Whether the operator has since saved another cluster's topology to the file. */
export function describesOtherCluster(file: string, cluster: string | undefined): boolean {
  return cluster !== undefined && (clusterNameIn(file) ?? cluster) !== cluster;
}

export function clusterNameIn(topologyFile: string): string | undefined {
  return readOutline(topologyFile)?.name;
}

/** For a backup or an export, whose cluster is known only after the state directory has been selected. */
export function refuseBackupOfOtherCluster(
  stateDir: string,
  source: string,
  cluster: string | undefined,
): void {
  const selected = clusterNameIn(join(stateDir, 'cluster.yaml')) ?? selectedCluster();
  if (cluster === undefined || selected === undefined || selected === cluster) return;
  throw new Failure({
    exit: 'refused',
    what: `${source} belongs to cluster ${cluster}, but this command is for cluster ${selected} (${stateDir})`,
    next: rerunCommandForCluster(shellQuote(cluster)),
  });
}

function refuseContradiction({ cluster, file }: ClusterChoice, described: string | undefined): void {
  if (cluster === undefined || described === undefined || cluster === described) return;
  throw new Failure({
    exit: 'usage',
    what: `${file} describes cluster ${described}, but --cluster names ${cluster}`,
    next: 'pass the file of the intended cluster; --cluster is not needed with -f',
  });
}

function refuseHostsOfOthers(
  file: string,
  described: HostList,
  own: KnownCluster,
  known: readonly KnownCluster[],
): void {
  // The other cluster may still list a lost host whose address this one has taken over.
  const hostsOf = (other: KnownCluster) =>
    sharedHosts(described, other).filter((address) => !sharedHosts(own, other).includes(address));
  const other = known.find((each) => each !== own && hostsOf(each).length > 0);
  if (other === undefined) return;
  throw new Failure({
    exit: 'refused',
    what: `${file} describes cluster ${own.name}, but lists hosts of cluster ${other.name}: ${hostsOf(other).join(', ')}`,
    next: `correct the name or the addresses in ${file}; to move a host, first remove its node from ${other.name}`,
  });
}

function unknownCluster(what: string, known: readonly KnownCluster[]): Failure {
  const names = known.flatMap(({ name }) => name ?? []);
  return new Failure({
    exit: 'usage',
    what,
    next: `pass --cluster, or set COORDINATOR_CLUSTER, with the name of a cluster${names.length === 0 ? '' : `: ${names.join(', ')}`}`,
  });
}

function readKnownCluster(stateDir: string, isFirst: boolean): KnownCluster | undefined {
  const [topology, destruction] = ['cluster.yaml', destructionFile].map((name) => join(stateDir, name));
  const file = [topology!, destruction!].find(isPresent);
  if (file === undefined) return undefined;
  const outline = readOutline(file, file === topology ? 'name' : 'cluster');
  return {
    nodes: [],
    ...outline,
    stateDir,
    name: outline?.name ?? (isFirst ? undefined : basename(stateDir)),
  };
}

/** A file that cannot be accessed may exist, so its directory is not free. */
function isPresent(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false }) !== undefined;
  } catch {
    return true;
  }
}

/** Returns undefined for an unusable file, which the command reports itself. A pipe can be read only once, so it is skipped. */
function readOutline(file: string, nameKey = 'name'): (HostList & { readonly name: string }) | undefined {
  try {
    const status = statSync(file);
    const decoded =
      status.isFile() && status.size <= inputBytesMax ? decodeText(readFileSync(file)) : undefined;
    if (decoded?.kind !== 'text') return undefined;
    const {
      nodes,
      agent,
      [nameKey]: name,
    } = readLenientYaml(decoded.text, 'failsafe') as HostList & Record<string, unknown>;
    return { name: nameSchema.parse(name), agent, nodes: Array.isArray(nodes) ? nodes.filter(Boolean) : [] };
  } catch {
    return undefined;
  }
}

function subdirectories(path: string): string[] {
  return existsSync(path) ? readdirSync(path).map((name) => join(path, name)) : [];
}
