/**
 * Clears v2 requests from the raft logs by writing enough entries to trigger a raft snapshot on every member. Lowering
 * `snapshotCount` would be faster but requires a restart, which would upgrade etcd prematurely if the new package is
 * already installed.
 */

import { agentKeyPrefix } from '@etcd-agent/etcd';
import pMap from 'p-map';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { throttleByPercent } from '../../../base/progress.js';
import { queryAgents } from '../../../cluster/agents/query-agents.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { combineNodeFailures } from '../../../cluster/link/connect.js';
import { etcdNetwork } from '../../../cluster/members/etcd-network.js';
import { type MaintenanceContext, pickHealthyMember } from '../../../cluster/record/open-maintenance.js';
import type { AuditedOperation } from '../../../store/audit/operation.js';

/** The default value of `--snapshot-count` in etcd 3.5 and earlier. */
const snapshotCountDefault = 100_000;
const concurrentWrites = 200;
/**
 * Number of writes between checks for remaining v2 requests. Checks are infrequent because each one requires the agents
 * to read etcd's raft log.
 */
const writesPerRound = 10_000;
const key = `${agentKeyPrefix}upgrade`;

export interface ShortenRaftLogsOptions {
  readonly maintenance: MaintenanceContext;
  readonly connections: AgentConnections;
  readonly operation: Pick<AuditedOperation, 'step'>;
  readonly resume: string;
}

export async function shortenRaftLogs(
  { progress }: Pick<CommandContext, 'progress'>,
  { maintenance, connections, operation, resume }: ShortenRaftLogsOptions,
): Promise<void> {
  const { cluster, credentials, observe } = maintenance;
  // If a raft snapshot was just taken, it can take up to 2 * `snapshotCount` writes before etcd truncates the log.
  const writesMax = 2 * (cluster.topology.etcd.snapshotCount ?? snapshotCountDefault) + writesPerRound;
  const title = 'Truncate the raft logs';
  await operation.step(title, () =>
    progress.phase(title, async ({ note }) => {
      const { endpoint } = pickHealthyMember(await observe());
      const admin = await etcdNetwork.connectEtcd({ endpoint, ...credentials, deadlineMs: 10_000 });
      const reportProgress = throttleByPercent(10, (percent) =>
        note(`${percent} % of at most ${writesMax} writes`),
      );
      const round = Array.from({ length: writesPerRound }, (_, number) => String(number));
      try {
        for (let written = 0; written < writesMax; written += writesPerRound) {
          reportProgress(written, writesMax);
          await pMap(round, (number) => admin.put(key, number), { concurrency: concurrentWrites });
          if ((await longLogs(connections)).length === 0) return;
        }
      } finally {
        await admin.delete(key).finally(() => admin.close());
      }
      throw new Failure({
        exit: 'failed',
        what: 'some raft logs still contain etcd v2 requests, which prevent etcd 3.6 and later from starting',
        where: await longLogs(connections),
        ...refusalAdvice.onlyWhenHealthy({ command: resume }),
      });
    }),
  );
}

/** Returns the nodes whose raft log contains v2 requests or could not be read. */
async function longLogs(connections: AgentConnections): Promise<string[]> {
  const { responded, unreachable } = await queryAgents(connections, (link) =>
    link.call('etcd.upgradeFacts', {}),
  );
  if (unreachable.length > 0) throw combineNodeFailures(unreachable);
  return responded.flatMap(({ nodeAddress: { name }, value: { v2Requests } }) =>
    v2Requests === 0 ? [] : [name],
  );
}
