/** Resolves the cluster's DNS names for the healing planner. A cluster that uses only IP addresses causes no lookups. */
import type { DnsLookupResult, MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../../host/agent-host.js';
import { isDnsName, urlHostname } from '../../../member/addresses.js';
import type { NodeDnsLookup } from '../../plan/guards/dns-rules.js';
import type { PeerObservation } from '../cluster/observe-cluster.js';

const lookupMsMax = 2_000;
/** Maximum age of a cached lookup. The agent never acts on a light observation, so an older result is acceptable there. */
const ageMsMax = { light: 15_000, full: 1_000 };

export class DnsWatch {
  private readonly cache = new Map<string, { readonly lookup: DnsLookupResult; readonly atMs: number }>();
  private hasChanged = false;

  constructor(private readonly host: Pick<AgentHost, 'clock' | 'machine'>) {}

  /**
   * Starts to resolve this node's client and peer names, and the peer names of the other nodes. The returned function
   * waits only for this node and the running peers, because the record of a dead host may have been deleted, and that
   * must neither delay a start nor block repairs.
   */
  startLookups(
    { node: self, etcd, initialCluster }: MemberSpec,
    light: boolean,
  ): (peers: readonly PeerObservation[]) => Promise<NodeDnsLookup[]> {
    const own = [...etcd.advertiseClientURLs, ...etcd.initialAdvertisePeerURLs];
    const lookups = initialCluster.flatMap(({ name: node, peerURLs }) =>
      [...new Set((node === self ? own : peerURLs).map(urlHostname))]
        .filter(isDnsName)
        .map((name) => ({ node, result: this.lookup(name, light) })),
    );
    return (peers) => {
      const running = peers.filter(({ kind }) => kind === 'up').map(({ node }) => node);
      const needed = lookups.filter(({ node }) => node === self || running.includes(node));
      return Promise.all(needed.map(async ({ node, result }) => ({ node, ...(await result) })));
    };
  }

  /** Returns true if a name has resolved to new addresses since the last call. */
  takeChange(): boolean {
    const { hasChanged } = this;
    this.hasChanged = false;
    return hasChanged;
  }

  private async lookup(name: string, light: boolean): Promise<DnsLookupResult> {
    const { clock, machine } = this.host;
    const cached = this.cache.get(name);
    if (cached !== undefined && clock.monotonicMs() - cached.atMs < ageMsMax[light ? 'light' : 'full'])
      return cached.lookup;
    const lookup = { name, ...(await machine.resolve(name, lookupMsMax)) };
    this.cache.set(name, { lookup, atMs: clock.monotonicMs() });
    if (cached !== undefined && lookup.error === undefined)
      this.hasChanged ||= cached.lookup.addresses.join() !== lookup.addresses.join();
    return lookup;
  }
}
