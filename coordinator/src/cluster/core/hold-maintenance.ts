/**
 * Keeps automatic maintenance from overlapping with an operator's command. The hold expires unless it is renewed, so a
 * coordinator that is killed cannot disable maintenance.
 */
import { randomUUID } from 'node:crypto';
import { systemClock } from '@etcd-agent/platform';
import type { CommandContext } from '../../base/context.js';
import { operatorName } from '../../store/audit/operator.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { withAgents } from './ask-agents.js';
import { type Cluster, openCluster } from './open-cluster.js';

const holdMs = 30_000;
const renewMs = 10_000;
const pollMs = 250;
/** How long to wait for an agent. While one is unreachable, the others start no defragmentation anyway. */
const answerMs = 2_000;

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
  const holds = cluster.nodeAddresses.map((nodeAddress) => new Hold(cluster, nodeAddress, what));
  try {
    await within(answerMs, Promise.all(holds.map(({ asked }) => asked)));
    await waitForDefragmentation(context, holds);
    return await act();
  } finally {
    await within(answerMs, Promise.all(holds.map((hold) => hold.release())));
  }
}

async function waitForDefragmentation({ progress }: CommandContext, holds: readonly Hold[]) {
  const busy = holds.find(({ isDefragmenting }) => isDefragmenting);
  if (busy === undefined) return;
  await progress.phase(`Wait for the automatic defragmentation of ${busy.nodeAddress.name}`, async () => {
    // The agent ends the step at its own deadline, so the wait is bounded.
    while (holds.some(({ isDefragmenting }) => isDefragmenting)) await systemClock.sleep(pollMs);
  });
}

/** The hold on one agent. It reconnects, because the command may restart the agent or its host. */
class Hold {
  isDefragmenting = false;
  /** Resolves once the first request has succeeded or failed. */
  readonly asked: Promise<void>;
  private onAsked = () => {};
  private readonly id = randomUUID();
  private readonly released = new AbortController();
  private readonly running: Promise<void>;

  constructor(
    private readonly cluster: Cluster,
    readonly nodeAddress: NodeAddress,
    private readonly what: string,
  ) {
    this.asked = new Promise((resolve) => {
      this.onAsked = resolve;
    });
    this.running = this.run();
  }

  release(): Promise<void> {
    this.released.abort();
    return this.running;
  }

  private async run(): Promise<void> {
    while (!this.released.signal.aborted) {
      // Failures are ignored: the command reports unreachable agents itself, and older agents do no maintenance.
      await this.renewUntilReleased().catch(() => {});
      this.isDefragmenting = false;
      this.onAsked();
      await this.sleep(renewMs);
    }
  }

  private renewUntilReleased(): Promise<void> {
    const { id, what } = this;
    return withAgents(this.cluster, [this.nodeAddress], async ({ links: [link] }) => {
      if (link === undefined) return;
      while (!this.released.signal.aborted) {
        const { defragmenting } = await link.call('maintenance.hold', { id, what, forMs: holdMs });
        this.isDefragmenting = defragmenting;
        this.onAsked();
        await this.sleep(defragmenting ? pollMs : renewMs);
      }
      await link.call('maintenance.hold', { id, what, forMs: 0 });
    });
  }

  private sleep(ms: number): Promise<void> {
    return systemClock.sleep(ms, this.released.signal).catch(() => {});
  }
}

async function within(ms: number, work: Promise<unknown>): Promise<void> {
  const finished = new AbortController();
  await Promise.race([work, systemClock.sleep(ms, finished.signal).catch(() => {})]);
  finished.abort();
}
