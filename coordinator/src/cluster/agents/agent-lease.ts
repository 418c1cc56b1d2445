/**
 * The leases that a command keeps on the agents: the change announcement, the maintenance hold and the postponement of
 * routine work. A lease expires unless it is renewed, so it ends if the command is killed.
 */
import { LinkError } from '@etcd-agent/protocol';
import type { CommandContext } from '../../base/context.js';
import { system } from '../../base/system.js';
import { operatorName } from '../../store/audit/operator.js';
import { hasMonitorCertificates } from '../../store/ca/monitor.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import type { NodeLink } from '../link/dial-node.js';
import { type Cluster, openCluster } from '../record/open-cluster.js';
import { connectToAgents } from './query-agents.js';

const leaseMs = 30_000;
const renewMs = 10_000;
const busyPollMs = 250;

/** Starts, renews or ends (`forMs` is 0) the lease. Returns true if the agent is busy and should be asked again soon. */
type Renew = (link: NodeLink, lease: { readonly id: string; readonly forMs: number }) => Promise<boolean>;

/** The lease keeps dialling silently and without a time limit, because the command may restart the agent or its host. */
class AgentLease {
  isBusy = false;
  isConnected = false;
  private readonly firstRequest = Promise.withResolvers<void>();
  /** Resolves once the first request has succeeded or failed. */
  readonly firstRequestSettled = this.firstRequest.promise;
  private readonly id = system.randomUUID();
  private readonly released = new AbortController();
  private readonly running: Promise<void>;

  constructor(
    private readonly cluster: Cluster,
    readonly nodeAddress: NodeAddress,
    private readonly renew: Renew,
  ) {
    this.running = this.run();
  }

  release(): Promise<void> {
    this.released.abort();
    return this.running;
  }

  private async run(): Promise<void> {
    while (!this.released.signal.aborted) {
      // Failures are ignored, because the command reports unreachable agents itself.
      await this.renewUntilReleased().catch(() => {});
      this.isBusy = false;
      this.firstRequest.resolve();
      await this.sleep(renewMs);
    }
  }

  private async renewUntilReleased(): Promise<void> {
    const { id } = this;
    const { links } = await connectToAgents(this.cluster, [this.nodeAddress], false, 'once');
    const [link] = links;
    if (link === undefined) return;
    this.isConnected = true;
    let wasRenewed = false;
    try {
      while (!this.released.signal.aborted) {
        this.isBusy = await this.renew(link, { id, forMs: leaseMs });
        wasRenewed = true;
        this.firstRequest.resolve();
        await this.sleep(this.isBusy ? busyPollMs : renewMs);
      }
      await this.renew(link, { id, forMs: 0 });
    } catch (error) {
      // The link redials with its original credentials, which a CA rotation invalidates.
      if (!wasRenewed || !(error instanceof LinkError) || error.kind !== 'closed') throw error;
      await this.renewUntilReleased();
    } finally {
      this.isConnected = false;
      link.close();
    }
  }

  private sleep(ms: number): Promise<void> {
    return system.clock.sleep(ms, this.released.signal).catch(() => {});
  }
}

/** Waits for `work`, but not for an agent that does not respond. */
export async function waitBriefly(work: readonly Promise<unknown>[]): Promise<void> {
  const finished = new AbortController();
  await Promise.race([Promise.all(work), system.clock.sleep(2_000, finished.signal).catch(() => {})]);
  finished.abort();
}

/** Tells the agents that a command is interrupting members on purpose, so that alerts stay silent while it runs. */
export async function withAlertsSuppressed<T>(stateDir: string, act: () => Promise<T>): Promise<T> {
  // A command that repairs a damaged state directory must still be able to run.
  const cluster = await monitoredCluster(stateDir).catch(() => undefined);
  if (cluster === undefined) return act();
  const leases = cluster.nodeAddresses.map(
    (nodeAddress) =>
      new AgentLease(cluster, nodeAddress, (link, lease) =>
        link.call('change.announce', lease).then(() => false),
      ),
  );
  try {
    await waitBriefly(leases.map(({ firstRequestSettled }) => firstRequestSettled));
    return await act();
  } finally {
    await waitBriefly(leases.map((lease) => lease.release()));
  }
}

async function monitoredCluster(stateDir: string): Promise<Cluster | undefined> {
  const cluster = await openCluster(stateDir);
  return cluster.topology.webhook !== undefined || (await hasMonitorCertificates(cluster.state))
    ? cluster
    : undefined;
}

/**
 * Waits for a running automatic defragmentation to finish, and then runs `act` while maintenance is postponed.
 *
 * The hold expires unless it is renewed, so a coordinator that is killed cannot disable maintenance. It also postpones
 * automatic leadership transfers, so a change that interrupts members needs it even if maintenance is disabled.
 */
export async function withMaintenancePaused<T>(
  context: CommandContext,
  { action, interruptsMembers }: { readonly action: string; readonly interruptsMembers: boolean },
  act: () => Promise<T>,
): Promise<T> {
  // A command that repairs a damaged state directory must still be able to run.
  const cluster = await openCluster(context.stateDir).catch(() => undefined);
  if (cluster === undefined || (cluster.topology.maintenance === undefined && !interruptsMembers))
    return act();
  const what = `coordinator ${action}, started by ${operatorName()}`.slice(0, 300);
  const leases = cluster.nodeAddresses.map(
    (nodeAddress) =>
      new AgentLease(cluster, nodeAddress, async (link, lease) => {
        const [{ defragmenting }] = await Promise.all([
          link.call('maintenance.hold', { ...lease, what }),
          interruptsMembers && link.call('outages.expect', { what, forMs: lease.forMs }),
        ]);
        return defragmenting;
      }),
  );
  try {
    // An agent that is unreachable must not delay the command.
    await waitBriefly(leases.map(({ firstRequestSettled }) => firstRequestSettled));
    await waitForDefragmentation(context, leases);
    return await act();
  } finally {
    await waitBriefly(leases.map((lease) => lease.release()));
  }
}

async function waitForDefragmentation({ progress }: CommandContext, leases: readonly AgentLease[]) {
  const busy = leases.find(({ isBusy }) => isBusy);
  if (busy === undefined) return;
  await progress.phase(`Wait for the automatic defragmentation of ${busy.nodeAddress.name}`, async () => {
    // The agent ends the step at its own deadline, so the wait is bounded.
    while (leases.some(({ isBusy }) => isBusy)) await system.clock.sleep(busyPollMs);
  });
}

/**
 * Interrupts the agents' routine tests and comparisons, for which `act` would otherwise wait. They resume while `act`
 * prompts through the context that it is given, because a forgotten prompt must not stop the backups.
 */
export async function withRoutineWorkPostponed<T>(
  context: CommandContext,
  act: (context: CommandContext) => Promise<T>,
): Promise<T> {
  // The command itself explains why the cluster cannot be opened.
  const cluster = await openCluster(context.stateDir).catch(() => undefined);
  if (cluster === undefined) return act(context);
  const renew: Renew = (link, { forMs }) => link.call('routine.postpone', { forMs }).then(() => false);
  const acquire = () =>
    cluster.nodeAddresses.map((nodeAddress) => new AgentLease(cluster, nodeAddress, renew));
  let leases = acquire();
  const { terminal } = context;
  const { prompt } = terminal;
  const promptWithoutLeases =
    prompt &&
    (async (question: string) => {
      await releaseLeases(leases);
      const answer = await prompt(question);
      leases = acquire();
      return answer;
    });
  try {
    return await act({ ...context, terminal: { ...terminal, prompt: promptWithoutLeases } });
  } finally {
    await releaseLeases(leases);
  }
}

/** Does not wait for a host that is down, which is common during a recovery. */
function releaseLeases(leases: readonly AgentLease[]): Promise<void> {
  const releases = leases.map((lease) => lease.release());
  return waitBriefly(releases.filter((_, at) => leases[at]?.isConnected));
}
