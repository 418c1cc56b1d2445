/** The state that makes repeated observations of one cluster cheap. Observations must not overlap. */

import type { Outage } from '@etcd-agent/protocol';
import { readAdminCredentials } from '../../store/ca/authority.js';
import { StateDir } from '../../store/state/state-dir.js';
import type { EndpointView } from '../members/probe-members.js';
import { readRunningQuota } from '../members/running-quota.js';
import { type Cluster, type ClusterSession, readCluster } from '../record/open-cluster.js';
import { AgentLinkPool } from './agent-links.js';
import type { TimelineEntry } from './document.js';
import { liveStatusLimits } from './limits.js';
import { MemberConnections } from './member-connections.js';
import { EventTimeline } from './timeline.js';

export class LiveStatusSession implements ClusterSession {
  private readonly agents = new AgentLinkPool();
  private readonly members = new MemberConnections();
  private readonly history = new EventTimeline();
  private readonly results = new Map<string, { readonly value: unknown; readonly atMs: number }>();

  readonly connectToNodes: ClusterSession['connectToNodes'] = (nodes, options) =>
    this.agents.connectToNodes(nodes, options);
  readonly connectMember = this.members.connect;

  constructor(private readonly stateDir: string) {}

  /** Begins an observation. The state directory is read again each time, because commands change or replace it. */
  async openCluster(): Promise<Cluster> {
    this.members.closeExpired();
    const cluster = await readCluster(await StateDir.openWithoutLock(this.stateDir));
    this.agents.closeExcept(cluster.nodeAddresses.map(({ name }) => name));
    // A command that has run in the meantime may have changed any result.
    if (await this.history.readAuditLog(cluster.state)) this.results.clear();
    for (const [key, { atMs }] of this.results)
      if (performance.now() - atMs >= liveStatusLimits.reuseMs) this.results.delete(key);
    return { ...cluster, session: this };
  }

  async recent<T>(key: string, read: () => Promise<T>, isUsable = (_: T) => true): Promise<T> {
    const result = this.results.get(key) ?? { value: await read(), atMs: performance.now() };
    if (isUsable(result.value as T)) this.results.set(key, result);
    return result.value as T;
  }

  /** Returns the quota that each responding member enforces, by node name. */
  async quotas(
    { state }: Cluster,
    endpoints: readonly EndpointView[],
  ): Promise<Map<string, number | undefined>> {
    const quotas = endpoints
      .filter(({ status }) => status !== undefined)
      .map(async ({ name, endpoint }) => {
        const read = async () => readRunningQuota(endpoint, await readAdminCredentials(state));
        // A member that is starting or stopping does not report its quota, so ask again next time.
        const quota = await this.recent(`quota ${endpoint}`, read, (bytes) => bytes !== undefined);
        return [name, quota] as const;
      });
    return new Map(await Promise.all(quotas));
  }

  /** Reads new events from the agents in `connected`, and returns the timeline. */
  async timeline(
    connected: readonly string[],
    isCommandRunning: boolean,
    outages: readonly Outage[],
  ): Promise<TimelineEntry[]> {
    const links = this.agents.open().filter(({ nodeAddress }) => connected.includes(nodeAddress.name));
    await this.history.readEvents(links);
    return this.history.entries(isCommandRunning, outages);
  }

  /** Closes all connections. The next observation opens new ones. */
  disconnect(): void {
    this.agents.closeExcept([]);
    this.members.closeExpired(0);
  }
}
