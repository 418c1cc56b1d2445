/** Lists the changes of one history. One agent reads them from its own disk, so no quorum is needed. */
import { ignoreErrors } from '@etcd-agent/platform';
import {
  Fault,
  historyLimits,
  ignoreUnknownMethod,
  type KeyChange,
  type KeyChangeLog,
  LinkError,
} from '@etcd-agent/protocol';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { PointInTime } from '../../../base/point-in-time.js';
import { agentFeatureLevel } from '../../../cluster/agents/query-agents.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { type ArchiveRange, recoveryWindowsOf } from '../../backup/history/plan/recovery-windows.js';
import { tryHostsInOrder } from '../../backup/history/replay-on-hosts.js';
import { clockSkewProblem } from '../../backup/history/resolve-recovery-target.js';
import { parseEscapedKey } from '../keys/key-text.js';
import { type KeyUndoPlan, planKeyUndo } from './plan/undo.js';
import {
  defaultSearchBaseSnapshot,
  hasCompleteDeletions,
  quickReplayBytesMax,
  type SearchPeriod,
} from './search-scope.js';

export interface KeyHistoryQuery extends SearchPeriod {
  readonly prefix: string;
  readonly limit: number;
  readonly values: boolean;
  /** See `history.changes`. */
  readonly deletion?: { readonly root: string; readonly revision: number | null };
}

interface Search extends KeyHistoryQuery {
  /** The history to search instead of the current one. */
  readonly abandoned: string | undefined;
  /** The archives of that history on all hosts. */
  readonly ranges: readonly ArchiveRange[];
  /** Without `since`, the archive is searched at least back to this time. */
  readonly startMs: number;
}

export interface ListedKeyChange extends KeyChange {
  readonly abandoned: boolean;
  readonly undo: KeyUndoPlan;
}

export interface KeyHistorySearchResult extends Omit<KeyChangeLog, 'changes'> {
  readonly changes: readonly ListedKeyChange[];
  readonly omitsRoutine?: boolean | undefined;
  readonly node: string;
  readonly warnings: readonly string[];
  /** Whether `--since` can extend the search beyond `historyAfter`. */
  readonly hasOlderArchive: boolean;
  /** Whether this history has snapshots from before `historyAfter`. */
  readonly endsAtGap: boolean;
  /** If the history is abandoned, a snapshot that selects it. */
  readonly snapshot: string | undefined;
}

interface Host {
  readonly link: NodeLink;
  readonly warnings: readonly string[];
  readonly ranges: readonly ArchiveRange[];
}

type Bound = { atMs: number } | { revision: number } | null;

export async function searchKeyHistory(
  context: CommandContext,
  links: readonly NodeLink[],
  search: Search,
): Promise<KeyHistorySearchResult> {
  const { since, until, abandoned } = search;
  const hosts = await rankHosts(links, search);
  const archives = hosts.filter(({ ranges }) => ranges.length > 0);
  const readRecentArchive = (revision: number) =>
    tryHostsInOrder(context, archives, async (host) => {
      const newest = Math.min(revision, Math.max(...host.ranges.map((range) => range.until.revision)));
      const base = defaultSearchBaseSnapshot(host.ranges, newest, search.startMs);
      const log = await read(context, host, search, { revision: (base?.revision ?? 0) + 1 });
      const isAtBase = base !== undefined && !log.more && log.historyAfter === null;
      return isAtBase ? { ...log, historyAfter: base, hasOlderArchive: true } : log;
    });
  if (abandoned !== undefined && since === undefined)
    return readRecentArchive(until?.kind === 'revision' ? until.revision : Number.POSITIVE_INFINITY);
  const log = await tryHostsInOrder(context, abandoned === undefined ? hosts : archives, (host) =>
    read(context, host, search, boundOf(since, host.link)),
  );
  if (since !== undefined || log.more || log.historyAfter === null || archives.length === 0) return log;
  // The operator is probably looking for that delete, and should not have to wait for older changes.
  if (hasCompleteDeletions(log) && (await isReplaySlow(archives[0]!)))
    return { ...log, hasOlderArchive: true };
  return readRecentArchive(log.historyAfter.revision).catch((error: unknown) => ({
    ...log,
    hasOlderArchive: true,
    warnings: [...log.warnings, `the archive was not searched: ${describeSearchFailure(error)}`],
  }));
}

/** Describes a failed search whose newer results are still worth listing. Throws any other error again. */
export function describeSearchFailure(error: unknown): string {
  if (!(error instanceof Failure) || error.parts.exit === 'interrupted') throw error;
  return error.parts.where?.join('; ') ?? error.parts.what;
}

async function isReplaySlow({ link }: Host): Promise<boolean> {
  const listed = await link.call('snapshot.list', {}).catch(ignoreErrors(Fault, LinkError));
  return listed?.snapshots.some(({ bytes }) => bytes > quickReplayBytesMax) === true;
}

/** Prefers a healthy host, then a current agent, then the most complete archive. */
async function rankHosts(links: readonly NodeLink[], search: Search): Promise<Host[]> {
  const isAbandoned = search.abandoned !== undefined;
  const hosts = await Promise.all(
    links.map(async (link) => {
      const ranges = search.ranges.filter(({ where }) => where === link.nodeAddress.name);
      const window = recoveryWindowsOf(ranges, undefined).at(-1);
      return {
        link,
        ranges,
        warnings: [isAbandoned ? [] : await healthWarnings(link), clockSkewProblem(link) ?? []].flat(),
        level: (await agentFeatureLevel(link).catch(ignoreErrors(Fault, LinkError))) ?? 0,
        first: window?.from.revision ?? Number.MAX_SAFE_INTEGER,
        last: isAbandoned ? (window?.until.revision ?? 0) : 0,
      };
    }),
  );
  return hosts.sort(
    (a, b) =>
      a.warnings.length - b.warnings.length || b.level - a.level || b.last - a.last || a.first - b.first,
  );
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

async function read(
  { progress }: CommandContext,
  { link, warnings, ranges }: Host,
  search: Search,
  since: Bound,
): Promise<KeyHistorySearchResult> {
  const node = link.nodeAddress.name;
  const abandoned = search.abandoned !== undefined;
  const subject = abandoned ? 'history before a restore' : since && !search.since ? 'archive' : 'history';
  const { changes, compacted, ...log } = await progress.phase(`Read the ${subject} on ${node}`, () =>
    queryAgent(link, search, since),
  );
  const sources = { compacted, ranges: search.ranges };
  return {
    ...log,
    changes: changes.map((change) => ({ ...change, abandoned, undo: planKeyUndo(change, sources) })),
    node,
    warnings,
    hasOlderArchive: false,
    endsAtGap: ranges.some(({ from }) => from.revision < (log.historyAfter?.revision ?? 0)),
    snapshot: abandoned ? `${node}:${ranges.at(-1)!.name}` : undefined,
  };
}

async function queryAgent(
  link: NodeLink,
  { prefix, until, limit, values, abandoned, deletion }: Search,
  since: Bound,
): Promise<KeyChangeLog & { readonly compacted: number | null }> {
  const params = {
    prefix: Buffer.from(parseEscapedKey(prefix)).toString('base64'),
    since,
    until: boundOf(until, link),
    limit,
    values,
  };
  const log = await ignoreUnknownMethod(
    link.call(
      'history.changes',
      { ...params, deletion, history: abandoned ?? null },
      historyLimits.replayMsMax,
    ),
  );
  if (log !== undefined) return log;
  if (abandoned !== undefined || deletion !== undefined)
    throw new Failure({
      exit: 'refused',
      what: `the search requires a newer etcd-agent on ${link.nodeAddress.name}`,
    });
  return { ...(await link.call('history.log', params, historyLimits.replayMsMax)), compacted: 0 };
}

function boundOf(moment: PointInTime | undefined, { clock }: NodeLink): Bound {
  if (moment === undefined || moment.kind === 'end') return null;
  return moment.kind === 'time'
    ? { atMs: Math.max(0, moment.atMs + clock.offsetMs) }
    : { revision: moment.revision };
}
