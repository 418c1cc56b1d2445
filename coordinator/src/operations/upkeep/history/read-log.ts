/** The `data log` operation. It lists the current history, and continues in those that a restore has abandoned. */
import { historyLimits } from '@etcd-agent/protocol';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { wantedNodes } from '../../../cluster/record/finished-record.js';
import { type Cluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { noArchiveFailure } from '../../backup/history/failures.js';
import { hostRanges, selectRanges } from '../../backup/history/from-hosts.js';
import type { LocatedRange } from '../../backup/history/plan/windows.js';
import { currentHistory, withHistoryAgents } from '../../backup/history/resolve-point.js';
import { parseEscapedKey } from '../keys/key-text.js';
import { type HistoryLog, type LogQuery, searchHistory, searchProblem } from './search-history.js';
import { abandonedHistories, recentStartMs } from './search-scope.js';

export interface LogRequest extends LogQuery {
  /** A snapshot whose history is the only one to list. */
  readonly from: string | undefined;
}

export interface NodeLog extends HistoryLog {
  /** The end of the newest abandoned history that was not searched. */
  readonly unsearched?: LocatedRange;
}

export async function readLog(
  context: CommandContext,
  cluster: Cluster,
  request: LogRequest,
): Promise<NodeLog> {
  if (parseEscapedKey(request.prefix).length > historyLimits.keyBytesMax)
    throw new Failure({
      exit: 'usage',
      what: `the prefix is longer than ${historyLimits.keyBytesMax} bytes`,
    });
  const nodeAddresses = wantedNodes(cluster.nodeAddresses, await readClusterRecord(cluster.state));
  const current = await currentHistory(cluster);
  const startMs = recentStartMs(request, Date.now());
  return withHistoryAgents({ ...cluster, nodeAddresses }, async (reached) => {
    const { ranges, problems } = await hostRanges(reached);
    const search = (history: string | undefined, limit: number) =>
      searchHistory(context, reached.links, {
        ...request,
        limit,
        startMs,
        abandoned: history === current ? undefined : history,
        ranges: ranges.filter((range) => range.history === history),
      });
    if (request.from !== undefined) {
      const [named] = await selectRanges(cluster, ranges, current, request.from);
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
        const warning = `the history before a restore was not searched: ${searchProblem(error)}`;
        return { ...log, warnings: [...log.warnings, warning] };
      }
    }
    return log;
  });
}

function continuedIn(newer: HistoryLog, older: HistoryLog): HistoryLog {
  return {
    ...older,
    changes: [...older.changes, ...newer.changes],
    warnings: [...new Set([...newer.warnings, ...older.warnings])],
  };
}
