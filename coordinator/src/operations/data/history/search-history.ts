/** Lists the changes of one history. One agent reads them from its own disk, so no quorum is needed. */
import { ignoreErrors } from '@etcd-agent/platform';
import {
  type AgentMethods,
  Fault,
  historyLimits,
  type KeyChange,
  type KeyChangeLog,
  LinkError,
  type RpcResult,
} from '@etcd-agent/protocol';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { PointInTime } from '../../../base/point-in-time.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import type { ArchiveRange } from '../../backup/history/plan/recovery-windows.js';
import { tryHostsInOrder } from '../../backup/history/replay-on-hosts.js';
import { parseEscapedKey } from '../keys/key-text.js';
import { findHostWithMoreTimes, type HistoryHost, rankHosts } from './choose-host.js';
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
  /** Undefined unless the prefix has Kubernetes objects. */
  readonly earlierDeletions?: readonly ListedKeyChange[] | undefined;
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

type Bound = { atMs: number } | { revision: number } | null;

export async function searchKeyHistory(
  context: CommandContext,
  links: readonly NodeLink[],
  search: Search,
): Promise<KeyHistorySearchResult> {
  const hosts = await rankHosts(links, search.ranges, search.abandoned !== undefined);
  const log = await searchHosts(context, hosts, search);
  // A restore does not need the time of its deletion.
  if (search.deletion !== undefined) return log;
  const preferred = await findHostWithMoreTimes(hosts, log, search.abandoned);
  if (preferred === undefined) return log;
  const reordered = [preferred, ...hosts.filter((host) => host !== preferred)];
  const second = await searchHosts(context, reordered, search);
  // The changes matter more than their times.
  const isShorter = (second.historyAfter?.revision ?? 0) >= log.changes[0]!.revision;
  return isShorter ? log : second;
}

async function searchHosts(
  context: CommandContext,
  hosts: readonly HistoryHost[],
  search: Search,
): Promise<KeyHistorySearchResult> {
  const { since, until, abandoned } = search;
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
  // Kubernetes compacts every five minutes, so its deletions are searched even if other changes fill the list.
  const isFull = log.more && log.earlierDeletions === undefined;
  if (since !== undefined || isFull || log.historyAfter === null || archives.length === 0) return log;
  // The operator is probably looking for that delete, and should not have to wait for older changes.
  const changes = [...(log.earlierDeletions ?? []), ...log.changes];
  if (hasCompleteDeletions({ ...log, changes }) && (await isReplaySlow(archives[0]!)))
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

async function isReplaySlow({ link }: HistoryHost): Promise<boolean> {
  const listed = await link.call('snapshot.list', {}).catch(ignoreErrors(Fault, LinkError));
  return listed?.snapshots.some(({ bytes }) => bytes > quickReplayBytesMax) === true;
}

async function read(
  { progress }: CommandContext,
  { link, warnings, ranges }: HistoryHost,
  search: Search,
  since: Bound,
): Promise<KeyHistorySearchResult> {
  const node = link.nodeAddress.name;
  const abandoned = search.abandoned !== undefined;
  const subject = abandoned ? 'history before a restore' : since && !search.since ? 'archive' : 'history';
  const { changes, earlierDeletions, compacted, ...log } = await progress.phase(
    `Read the ${subject} on ${node}`,
    () => queryAgent(link, search, since),
  );
  const sources = { compacted, ranges: search.ranges };
  const withUndo = (change: KeyChange): ListedKeyChange => ({
    ...change,
    abandoned,
    undo: planKeyUndo(change, sources),
  });
  return {
    ...log,
    changes: changes.map(withUndo),
    earlierDeletions: earlierDeletions?.map(withUndo),
    node,
    warnings,
    hasOlderArchive: false,
    endsAtGap: ranges.some(({ from }) => from.revision < (log.historyAfter?.revision ?? 0)),
    snapshot: abandoned ? `${node}:${ranges.at(-1)!.name}` : undefined,
  };
}

function queryAgent(
  link: NodeLink,
  { prefix, until, limit, values, abandoned, deletion }: Search,
  since: Bound,
): Promise<RpcResult<AgentMethods, 'history.changes'>> {
  const params = {
    prefix: Buffer.from(parseEscapedKey(prefix)).toString('base64'),
    since,
    until: boundOf(until, link),
    limit,
    values,
    deletion,
    history: abandoned ?? null,
    // For 0.6.0: its agent groups deletions only on request. Drop the flag with that release.
    ...(deletion === undefined && { groupsDeletions: true }),
  };
  return link.call('history.changes', params, historyLimits.replayMsMax);
}

function boundOf(moment: PointInTime | undefined, { clock }: NodeLink): Bound {
  if (moment === undefined || moment.kind === 'end') return null;
  return moment.kind === 'time'
    ? { atMs: Math.max(0, moment.atMs + clock.offsetMs) }
    : { revision: moment.revision };
}
