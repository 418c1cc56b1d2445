/**
 * Has every member take a snapshot of its raft log, after which requests by the API of etcd 2 are in the log no more: by as many writes as
 * etcd keeps entries. A restart with another `snapshotCount` would be quicker, and already start the new etcd where a package has brought it.
 */
import { connectEtcd, ownKeyPrefix } from '@etcd-agent/etcd';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { byPercent } from '../../base/progress.js';
import { askAgents } from '../../cluster/core/ask-agents.js';
import { healthyMember, type Maintenance } from '../../cluster/core/open-maintenance.js';
import type { Reached } from '../../cluster/link/connect.js';
import { failureOf } from '../../cluster/link/connect.js';
import type { Operation } from '../../store/audit/operation.js';
import { inParallel } from '../install/in-parallel.js';

/** Etcd's own up to 3.5. */
const snapshotCountDefault = 100_000;
const writesAtOnce = 200;
/** Between two looks at the logs, which agents have to read. */
const writesARound = 10_000;
const key = `${ownKeyPrefix}upgrade`;

export interface ShortenLogs {
  readonly maintenance: Maintenance;
  readonly reached: Reached;
  readonly operation: Pick<Operation, 'step'>;
  readonly resume: string;
}

export async function shortenLogs(
  { progress }: Pick<CommandContext, 'progress'>,
  { maintenance, reached, operation, resume }: ShortenLogs,
): Promise<void> {
  const { cluster, credentials, observe } = maintenance;
  // The first snapshot may have to wait for twice as many, where the last one was a moment ago.
  const writesMax = 2 * (cluster.topology.etcd.snapshotCount ?? snapshotCountDefault) + writesARound;
  const title = 'Shorten the logs of the members';
  await operation.step(title, () =>
    progress.phase(title, async ({ note }) => {
      const { endpoint } = healthyMember(await observe());
      const admin = await connectEtcd({ endpoint, ...credentials, deadlineMs: 10_000 });
      const tell = byPercent(10, (percent) => note(`${percent} % of ${writesMax} writes, fewer may do`));
      const round = Array.from({ length: writesARound }, (_, number) => String(number));
      try {
        for (let written = 0; written < writesMax; written += writesARound) {
          tell(written, writesMax);
          await inParallel(round, writesAtOnce, (number) => admin.put(key, number));
          if ((await longLogs(reached)).length === 0) return;
        }
      } finally {
        await admin.delete(key).finally(() => admin.close());
      }
      throw new Failure({
        exit: 'failed',
        what: 'members still have requests by the API of etcd 2 in their logs, with which etcd 3.6 and later do not start',
        where: await longLogs(reached),
        ...refusals.onlyWhenHealthy({ command: resume }),
      });
    }),
  );
}

/** Nodes that have such requests, or cannot tell. */
async function longLogs(reached: Reached): Promise<string[]> {
  const { answered, silent } = await askAgents(reached, (link) => link.call('etcd.upgradeFacts', {}));
  if (silent.length > 0) throw failureOf(silent);
  return answered.flatMap(({ nodeAddress: { name }, value: { v2Requests } }) =>
    v2Requests === 0 ? [] : [name],
  );
}
