/** Keeps a lease on one agent while a command runs. A lease expires unless it is renewed, so it ends if the command is killed. */
import { randomUUID } from 'node:crypto';
import { systemClock } from '@etcd-agent/platform';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import type { NodeLink } from '../link/dial-node.js';
import { withAgents } from './ask-agents.js';
import type { Cluster } from './open-cluster.js';

const leaseMs = 30_000;
const renewMs = 10_000;
export const busyPollMs = 250;

/** Starts, renews or ends (`forMs` is 0) the lease. Returns true if the agent is busy and should be asked again soon. */
type Renew = (link: NodeLink, lease: { readonly id: string; readonly forMs: number }) => Promise<boolean>;

/** The lease reconnects, because the command may restart the agent or its host. */
export class AgentLease {
  isBusy = false;
  /** Resolves once the first request has succeeded or failed. */
  readonly asked: Promise<void>;
  private onAsked = () => {};
  private readonly id = randomUUID();
  private readonly released = new AbortController();
  private readonly running: Promise<void>;

  constructor(
    private readonly cluster: Cluster,
    readonly nodeAddress: NodeAddress,
    private readonly renew: Renew,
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
      // Failures are ignored: the command reports unreachable agents itself, and older agents lack the method.
      await this.renewUntilReleased().catch(() => {});
      this.isBusy = false;
      this.onAsked();
      await this.sleep(renewMs);
    }
  }

  private renewUntilReleased(): Promise<void> {
    const { id } = this;
    return withAgents(this.cluster, [this.nodeAddress], async ({ links: [link] }) => {
      if (link === undefined) return;
      while (!this.released.signal.aborted) {
        this.isBusy = await this.renew(link, { id, forMs: leaseMs });
        this.onAsked();
        await this.sleep(this.isBusy ? busyPollMs : renewMs);
      }
      await this.renew(link, { id, forMs: 0 });
    });
  }

  private sleep(ms: number): Promise<void> {
    return systemClock.sleep(ms, this.released.signal).catch(() => {});
  }
}

/** Waits for `work`, but not for an agent that does not respond. */
export async function briefly(work: readonly Promise<unknown>[]): Promise<void> {
  const finished = new AbortController();
  await Promise.race([Promise.all(work), systemClock.sleep(2_000, finished.signal).catch(() => {})]);
  finished.abort();
}
