/** The `data log` operation. It lists the current history, and continues in those that a restore has abandoned. */
import { historyLimits } from '@etcd-agent/protocol';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { desiredNodes } from '../../../cluster/record/bootstrapped-record.js';
import { type Cluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { noArchiveFailure } from '../../backup/history/failures.js';
import type { ArchiveRange } from '../../backup/history/plan/recovery-windows.js';
import { queryRecoverableRanges, selectRecoverableRanges } from '../../backup/history/replay-on-hosts.js';
import { currentHistoryId, withHistoryAgents } from '../../backup/history/resolve-recovery-target.js';
import { parseEscapedKey } from '../keys/key-text.js';
import {
  describeSearchFailure,
  type KeyHistoryQuery,
  type KeyHistorySearchResult,
  searchKeyHistory,
} from './search-history.js';
import { abandonedHistories, defaultSearchStartMs } from './search-scope.js';

export interface KeyHistoryRequest extends KeyHistoryQuery {
  /** A snapshot whose history is the only one to list. */
  readonly from: string | undefined;
}

export interface KeyHistoryReport extends KeyHistorySearchResult {
  /** The end of the newest abandoned history that was not searched. */
  readonly unsearched?: ArchiveRange;
}

export async function readKeyHistory(
  context: CommandContext,
  cluster: Cluster,
  request: KeyHistoryRequest,
): Promise<KeyHistoryReport> {
  if (parseEscapedKey(request.prefix).length > historyLimits.keyBytesMax)
    throw new Failure({
      exit: 'usage',
      what: `the prefix is longer than ${historyLimits.keyBytesMax} bytes`,
    });
  const nodeAddresses = desiredNodes(cluster.nodeAddresses, await readClusterRecord(cluster.state));
  const current = await currentHistoryId(cluster);
  const startMs = defaultSearchStartMs(request, Date.now());
  return withHistoryAgents({ ...cluster, nodeAddresses }, async (connections) => {
    const { ranges, problems } = await queryRecoverableRanges(connections);
    const search = (history: string | undefined, limit: number) =>
      searchKeyHistory(context, connections.links, {
        ...request,
        limit,
        startMs,
        abandoned: history === current ? undefined : history,
        ranges: ranges.filter((range) => range.history === history),
      });
    if (request.from !== undefined) {
      const [named] = await selectRecoverableRanges(cluster, ranges, current, request.from);
      if (named !== undefined) return search(named.history, request.limit);
      throw noArchiveFailure(
        cluster,
        `no reachable agent has an archived log that continues ${request.from}`,
        problems,
      );
    }
    let log = await search(current, request.limit);
    for (const previous of abandonedHistories(ranges, current, request)) {
      if (log.more || request.deletion !== undefined) break;
      const remaining = request.limit - log.changes.length;
      const isOld = request.since === undefined && Date.parse(previous.until.at) < startMs;
      if (remaining === 0 || isOld || log.hasOlderArchive || log.endsAtGap)
        return { ...log, unsearched: previous };
      try {
        log = continuedIn(log, await search(previous.history, remaining));
      } catch (error) {
        const warning = `the history before a restore was not searched: ${describeSearchFailure(error)}`;
        return { ...log, warnings: [...log.warnings, warning] };
      }
    }
    return log;
  });
}

function continuedIn(newer: KeyHistorySearchResult, older: KeyHistorySearchResult): KeyHistorySearchResult {
  return {
    ...older,
    changes: [...older.changes, ...newer.changes],
    warnings: [...new Set([...newer.warnings, ...older.warnings])],
  };
}
