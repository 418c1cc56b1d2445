/**
 * Keeps a rolling change from stopping an application on every host. The units that depend on etcd must run again on one
 * host before etcd is stopped on the next.
 */

import type { Clock } from '@etcd-agent/platform';
import { type DependentUnitView, dependentStartMsMax } from '@etcd-agent/protocol';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { system } from '../../base/system.js';
import { requireAnswers } from '../../cluster/agents/optional-query.js';
import { describeFailedUnitRestart } from '../../cluster/agents/plan/dependents.js';
import { withAgent } from '../../cluster/agents/query-agents.js';
import { dependentUnitsOn, queryDependentUnits } from '../../cluster/agents/query-dependents.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import { openCluster } from '../../cluster/record/open-cluster.js';

/** Slightly longer than the agent's own limit. */
const waitMsMax = dependentStartMsMax + 15_000;
const pollMs = 500;

/** Both functions throw Failure if a unit has failed or is still not running at the deadline. */
export interface DependentUnitGate {
  /** Checks for units that an earlier stop has left down, unless their node is the only one in `nodes`. */
  before(nodes: readonly string[]): Promise<void>;
  after(node: string): Promise<void>;
}

export async function createDependentUnitGate(
  { stateDir, progress }: Pick<CommandContext, 'stateDir' | 'progress'>,
  links: readonly NodeLink[],
): Promise<DependentUnitGate> {
  const dependents = await queryDependentUnits(links, requireAnswers);
  const restarted: string[] = [];

  async function wait(node: string, isEarlierStop: boolean): Promise<void> {
    // The change may have rebooted the host or moved its agent, so this reconnects.
    const cluster = await openCluster(stateDir);
    const address = cluster.nodeAddresses.find(({ name }) => name === node)!;
    const query = () => withAgent(cluster, address, dependentUnitsOn);
    await awaitDependentUnits({ node, query, isEarlierStop, clock: system.clock });
  }

  const title = (node: string): string => `Wait for the units that depend on etcd on ${node}`;
  return {
    async before(nodes) {
      for (const { node, units } of dependents)
        if (units.some(({ restart }) => restart !== 'none') && nodes.some((other) => other !== node))
          await progress.phase(title(node), () => wait(node, true));
    },
    async after(node) {
      if (!dependents.some((each) => each.node === node)) return;
      await progress.phase(title(node), () => wait(node, false));
      // An application can fail some time after it has started.
      for (const earlier of restarted) await wait(earlier, true);
      restarted.push(node);
    },
  };
}

interface Wait {
  readonly node: string;
  readonly query: () => Promise<readonly DependentUnitView[]>;
  /** If true, an operator has had the chance to stop a failed unit on purpose. */
  readonly isEarlierStop: boolean;
  readonly clock: Clock;
}

export async function awaitDependentUnits({ node, query, isEarlierStop, clock }: Wait): Promise<void> {
  const deadlineMs = clock.monotonicMs() + waitMsMax;
  for (;;) {
    const isLate = clock.monotonicMs() >= deadlineMs;
    const units = await query().catch((error: unknown) => {
      // The agent may be restarting.
      if (isLate || !(error instanceof Failure)) throw error;
    });
    if (units !== undefined) {
      const pending = units.filter(({ restart }) => restart === 'pending');
      const failed = units.filter(
        ({ restart, state }) => restart === 'failed' && !(isEarlierStop && state === 'stopped'),
      );
      const down = isLate ? [...failed, ...pending] : failed;
      if (down.length > 0)
        throw new Failure({ exit: 'degraded', ...describeFailedUnitRestart({ node, units: down }) });
      if (pending.length === 0) return;
    }
    await clock.sleep(pollMs);
  }
}
