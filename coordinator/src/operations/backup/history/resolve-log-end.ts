/** Turns `--until end` into a position in the hosts' log, which means the same state after further writes. */

import { ignoreErrors } from '@etcd-agent/platform';
import { Fault, LinkError } from '@etcd-agent/protocol';
import type { LogPosition } from '../../../base/log-position.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { candidateReplayRanges, newestRevision } from './plan/recovery-windows.js';
import { queryRecoverableRanges, selectRecoverableRanges } from './replay-on-hosts.js';
import { currentHistoryId, historyQueryMsMax } from './resolve-recovery-target.js';

/**
 * Returns undefined unless a member is serving and its archive is up to date. The log of a member that has stopped can
 * extend beyond its last sample, so only a replay finds that end.
 */
export async function resolveLogEnd(
  cluster: Cluster,
  connections: AgentConnections,
  argument: string | undefined,
): Promise<{ position: LogPosition; atMs: number; problems: string[] } | undefined> {
  const history = await currentHistoryId(cluster);
  const { ranges: all, problems } = await queryRecoverableRanges(connections);
  const ranges = await selectRecoverableRanges(cluster, all, history, argument);
  const best = candidateReplayRanges(ranges, { target: 'end' }).find(
    ({ until, isUpToDate }) => isUpToDate && until.revision >= newestRevision(ranges),
  );
  if (best === undefined) return undefined;
  const { link } = best;
  const atMs = Date.parse(best.until.at);
  // The replay reports an agent that fails.
  const found = await link
    .call('history.resolve', { history: best.history, atMs }, historyQueryMsMax)
    .catch(ignoreErrors(Fault, LinkError));
  if (found?.kind !== 'resolved') return undefined;
  return { position: { revision: found.sample.revision, index: found.sample.minIndex }, atMs, problems };
}
