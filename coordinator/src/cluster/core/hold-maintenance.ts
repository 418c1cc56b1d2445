/**
 * Keeps automatic maintenance from overlapping with an operator's command. The hold expires unless it is renewed, so a
 * coordinator that is killed cannot disable maintenance.
 */
import { systemClock } from '@etcd-agent/platform';
import type { CommandContext } from '../../base/context.js';
import { operatorName } from '../../store/audit/operator.js';
import { AgentLease, briefly, busyPollMs } from './agent-lease.js';
import { openCluster } from './open-cluster.js';

/** Waits for a running automatic defragmentation to finish, and then runs `act` while maintenance is postponed. */
export async function withMaintenanceHeld<T>(
  context: CommandContext,
  action: string,
  act: () => Promise<T>,
): Promise<T> {
  // A command that repairs a damaged state directory must still be able to run.
  const cluster = await openCluster(context.stateDir).catch(() => undefined);
  if (cluster?.topology.maintenance === undefined) return act();
  const what = `coordinator ${action}, started by ${operatorName()}`.slice(0, 300);
  const holds = cluster.nodeAddresses.map(
    (nodeAddress) =>
      new AgentLease(cluster, nodeAddress, async (link, lease) => {
        const { defragmenting } = await link.call('maintenance.hold', { ...lease, what });
        return defragmenting;
      }),
  );
  try {
    // An agent that is unreachable must not delay the command.
    await briefly(holds.map(({ asked }) => asked));
    await waitForDefragmentation(context, holds);
    return await act();
  } finally {
    await briefly(holds.map((hold) => hold.release()));
  }
}

async function waitForDefragmentation({ progress }: CommandContext, holds: readonly AgentLease[]) {
  const busy = holds.find(({ isBusy }) => isBusy);
  if (busy === undefined) return;
  await progress.phase(`Wait for the automatic defragmentation of ${busy.nodeAddress.name}`, async () => {
    // The agent ends the step at its own deadline, so the wait is bounded.
    while (holds.some(({ isBusy }) => isBusy)) await systemClock.sleep(busyPollMs);
  });
}
