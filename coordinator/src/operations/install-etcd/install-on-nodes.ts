/** Inspects all hosts in parallel and installs etcd where needed. */

import { Failure } from '../../base/failure.js';
import { type PhaseReporter, throttleByPercent } from '../../base/progress.js';
import { toNodeFailure } from '../../cluster/link/dial-error.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import type { LocalFile } from '../../cluster/link/send-file.js';
import { sendFile } from '../../cluster/link/send-file.js';
import type { StateDir } from '../../store/state/state-dir.js';
import type { InstallSource } from '../../store/topology/schema/install-settings.js';
import { linksNeedingEtcd, requireArchitecture } from './architecture.js';
import { openEtcdFile } from './etcd-file.js';
import { knownEtcdDigest } from './etcd-source.js';
import { decideEtcdInstall, type InstallDecision, needsEtcdInstall } from './plan/plan-install.js';
import { commonArchiveName, mixedArchitecturesFailure } from './plan/release-files.js';

/** Timeout for installing from an archive. It allows time to unpack and sync 70 MB on a slow disk. */
const fileMsMax = 5 * 60_000;
/**
 * Timeout for installing etcd from a package. It must exceed the timeouts that the agent applies to the package
 * manager.
 */
const packageMsMax = 20 * 60_000;
/** Interval between upload progress reports, in percentage points. */
const percentStep = 25;

export type EtcdInstallOutcome = { readonly node: string } & (
  | { readonly kind: 'installed'; readonly version: string; readonly path: string; readonly changed: boolean }
  | { readonly kind: 'failed'; readonly failure: Failure }
);

/** Inspects each node and decides what to install. Throws a Failure for the first node that does not respond. */
export async function decideEtcdInstalls(
  state: StateDir,
  links: readonly NodeLink[],
  source: InstallSource,
): Promise<InstallDecision[]> {
  const hosts = await Promise.all(
    links.map(async (link) => {
      try {
        return { node: link.nodeAddress.name, ...(await link.call('install.look', {})) };
      } catch (error) {
        throw toNodeFailure(link.nodeAddress, error);
      }
    }),
  );
  const sha256 = await knownEtcdDigest(state, source, hosts);
  const decisions = hosts.map((host) => decideEtcdInstall(host.node, { from: source.from, sha256 }, host));
  if (source.from !== 'release' || commonArchiveName(source, hosts) !== undefined) return decisions;
  const { what, where = [], next = '' } = mixedArchitecturesFailure(hosts).parts;
  const refusal = { kind: 'refused', why: `${what} (${where.join(', ')})`, next } as const;
  return decisions.map((each) => (needsEtcdInstall(each) ? { node: each.node, ...refusal } : each));
}

/**
 * Installs etcd on the nodes that need it according to `decisions`. `sha256` is the result of `provideEtcdFile`. Per-node
 * errors are returned rather than thrown.
 */
export async function installEtcdOnNodes(
  state: StateDir,
  links: readonly NodeLink[],
  sha256: string | undefined,
  decisions: readonly InstallDecision[],
  report: PhaseReporter,
): Promise<EtcdInstallOutcome[]> {
  const toInstall = decisions.filter(needsEtcdInstall);
  if (sha256 !== undefined)
    await requireArchitecture(state.file('etcd', sha256), linksNeedingEtcd(links, decisions));
  const file = sha256 !== undefined && toInstall.length > 0 ? await openEtcdFile(state, sha256) : undefined;
  const stand = new Map<string, string>();
  const reportProgress = (node: string, text: string) => {
    stand.set(node, text);
    report.note([...stand].map(([name, at]) => `${name}: ${at}`).join(', '));
  };
  try {
    return await Promise.all(
      toInstall.map(({ node }) => {
        const link = links.find(({ nodeAddress }) => nodeAddress.name === node)!;
        return installOne(link, file, (text) => reportProgress(node, text));
      }),
    );
  } finally {
    await file?.close();
  }
}

async function installOne(
  link: NodeLink,
  file: LocalFile | undefined,
  reportProgress: (text: string) => void,
): Promise<EtcdInstallOutcome> {
  const node = link.nodeAddress.name;
  try {
    const end =
      file === undefined ? await byPackage(link, reportProgress) : await byFile(link, file, reportProgress);
    reportProgress(`etcd ${end.version}`);
    return { node, kind: 'installed', ...end };
  } catch (error) {
    reportProgress('failed');
    return { node, kind: 'failed', failure: toNodeFailure(link.nodeAddress, error) };
  }
}

function byPackage(link: NodeLink, reportProgress: (text: string) => void) {
  reportProgress('running the package manager');
  return link.call('install.package', {}, packageMsMax);
}

async function byFile(link: NodeLink, file: LocalFile, reportProgress: (text: string) => void) {
  const arrived = throttleByPercent(percentStep, (percent) => reportProgress(`${percent} %`));
  await sendFile(link, 'install', file, (received) => arrived(received, file.bytes));
  reportProgress('unpacking');
  return link.call('install.file', { sha256: file.sha256 }, fileMsMax);
}

/**
 * Stages a new etcd version on all hosts in parallel, leaving the active version in place. Returns the staged version.
 * If any node fails, throws the first Failure.
 */
export async function stageEtcdOnNodes(
  state: StateDir,
  links: readonly NodeLink[],
  sha256: string,
  report: PhaseReporter,
): Promise<string> {
  return stageEtcdFile(await openEtcdFile(state, sha256), links, report);
}

/** Like `stageEtcdOnNodes`, but uploads an open file. Closes the file afterward. */
export async function stageEtcdFile(
  file: LocalFile,
  links: readonly NodeLink[],
  report: PhaseReporter,
): Promise<string> {
  const { sha256 } = file;
  try {
    await requireArchitecture(file.path, links);
    const versions = await Promise.all(
      links.map(async (link) => {
        const { name } = link.nodeAddress;
        const arrived = throttleByPercent(percentStep, (percent) => report.note(`${name}: ${percent} %`));
        try {
          await sendFile(link, 'install', file, (received) => arrived(received, file.bytes), {
            forLater: true,
          });
          return (await link.call('install.file', { sha256, forLater: true }, fileMsMax)).version;
        } catch (error) {
          throw toNodeFailure(link.nodeAddress, error);
        }
      }),
    );
    return versions[0]!;
  } finally {
    await file.close();
  }
}

/** Returns a single Failure that lists every node on which installation was refused, or undefined if there are none. */
export function installRefusalFailure(decisions: readonly InstallDecision[]): Failure | undefined {
  const refused = decisions.flatMap((decision) => (decision.kind === 'refused' ? [decision] : []));
  if (refused.length === 0) return undefined;
  return new Failure({
    exit: 'refused',
    what: `etcd cannot be installed on ${refused.map(({ node }) => node).join(', ')}`,
    where: refused.map(({ node, why }) => `${node}: ${why}`),
    next: [...new Set(refused.map(({ next }) => next))].join('\n'),
  });
}
