/** Chooses the host that lists the key history. */
import { ignoreErrors } from '@etcd-agent/platform';
import { Fault, type KeyChange, LinkError } from '@etcd-agent/protocol';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { type ArchiveRange, recoveryWindowsOf } from '../../backup/history/plan/recovery-windows.js';
import { clockSkewProblem, historyQueryMsMax } from '../../backup/history/resolve-recovery-target.js';

export interface HistoryHost {
  readonly link: NodeLink;
  readonly warnings: readonly string[];
  readonly ranges: readonly ArchiveRange[];
}

interface HostListing {
  readonly changes: readonly KeyChange[];
  readonly node: string;
  readonly warnings: readonly string[];
}

/** Prefers a healthy host, then the most complete archive. */
export async function rankHosts(
  links: readonly NodeLink[],
  archives: readonly ArchiveRange[],
  isAbandoned: boolean,
): Promise<HistoryHost[]> {
  const hosts = await Promise.all(
    links.map(async (link) => {
      const ranges = archives.filter(({ where }) => where === link.nodeAddress.name);
      const window = recoveryWindowsOf(ranges, undefined).at(-1);
      return {
        link,
        ranges,
        warnings: [isAbandoned ? [] : await healthWarnings(link), clockSkewProblem(link) ?? []].flat(),
        first: window?.from.revision ?? Number.MAX_SAFE_INTEGER,
        last: isAbandoned ? (window?.until.revision ?? 0) : 0,
      };
    }),
  );
  return hosts.sort((a, b) => a.warnings.length - b.warnings.length || b.last - a.last || a.first - b.first);
}

/** A host knows neither the time nor the user of a change that was made while its member or its agent was down. */
export async function findHostWithMoreTimes(
  hosts: readonly HistoryHost[],
  { changes, node, warnings }: HostListing,
  abandoned: string | undefined,
): Promise<HistoryHost | undefined> {
  const known = changes.filter(({ at }) => at !== null).length;
  if (known === changes.length) return undefined;
  const params = { history: abandoned ?? null, revisions: changes.map(({ revision }) => revision) };
  const others = hosts.filter(
    (host) => host.link.nodeAddress.name !== node && host.warnings.length <= warnings.length,
  );
  const answers = await Promise.all(
    others.map(async (host) => {
      const answer = await host.link
        .call('history.countDated', params, historyQueryMsMax)
        .catch(ignoreErrors(Fault, LinkError));
      return { host, dated: answer?.dated ?? 0 };
    }),
  );
  return answers.filter(({ dated }) => dated > known).sort((a, b) => b.dated - a.dated)[0]?.host;
}

async function healthWarnings(link: NodeLink): Promise<string[]> {
  const view = await link.call('peer.view', {}).catch(ignoreErrors(Fault, LinkError));
  if (view?.etcd === 'healthy') return archiveWarnings(link);
  return [`etcd is not healthy on ${link.nodeAddress.name}, so the newest changes may be missing`];
}

/** A paused archive looks like a gap, although it still has the older changes and may catch up. */
async function archiveWarnings(link: NodeLink): Promise<string[]> {
  const problem = (await link.call('peer.archive', {}).catch(ignoreErrors(Fault, LinkError)))?.archive
    ?.problem;
  if (problem?.kind !== 'archive') return [];
  return [
    `archived changes may be missing until the archive on ${link.nodeAddress.name} resumes: ${problem.text}`,
  ];
}
