/** Keeps a rolling change from starting while a host is drained. Each agent also refuses to stop its member. */

import { type AgentMethods, drainText, type RpcResult } from '@etcd-agent/protocol';
import { rerunCommand } from '../../base/advice/suggested-commands.js';
import type { Warning } from '../../base/advice/warning.js';
import { warning } from '../../base/advice/warning.js';
import { Failure } from '../../base/failure.js';
import { queryOptional } from '../../cluster/agents/optional-query.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';

/** A change in an unhealthy cluster may be a repair, so the agents do not report the drain as blocking then. */
export async function refuseDuringDrain(
  links: readonly NodeLink[],
  nodes?: readonly string[],
): Promise<void> {
  const [drain] = (await queryDrains(links)).flatMap((each) =>
    each.blocksChanges ? (each.drain ?? []) : [],
  );
  if (drain === undefined || nodes?.includes(drain.node) === false) return;
  throw new Failure({
    exit: 'refused',
    what: `${drainText(drain)}, so its host may go down at any moment`,
    next: `${rerunCommand()}   # after its reboot, or after etcd-agent drain --end on ${drain.node}`,
  });
}
/** For a change that never waits for a drain. */
export async function drainWarnings(links: readonly NodeLink[]): Promise<Warning[]> {
  const drain = (await queryDrains(links)).find((each) => each.drain !== null)?.drain;
  return drain ? [warning('existing', `${drainText(drain)}, so its host may go down at any moment`)] : [];
}

async function queryDrains(links: readonly NodeLink[]): Promise<RpcResult<AgentMethods, 'peer.drain'>[]> {
  const results = await Promise.all(
    links.map((link) => queryOptional(link, ({ call }) => call('peer.drain', {}))),
  );
  return results.flatMap((result) => (result.kind === 'answered' ? [result.value] : []));
}
