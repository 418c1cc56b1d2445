/** Resolves the cluster's DNS names for the healing planner. A cluster that uses only IP addresses causes no lookups. */
import type { DnsLookupResult, MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../../host/agent-host.js';
import { isDnsName, urlHostname } from '../../../member/addresses.js';
import type { NodeDnsLookup } from '../../plan/guards/dns-rules.js';

const lookupMsMax = 2_000;
/** Maximum age of a cached lookup. The agent never acts on a light observation, so an older result is acceptable there. */
const ageMsMax = { light: 15_000, full: 1_000 };

export class DnsWatch {
  private readonly cache = new Map<string, { readonly lookup: DnsLookupResult; readonly atMs: number }>();
  private hasChanged = false;

  constructor(private readonly host: Pick<AgentHost, 'clock' | 'machine'>) {}

  /** Resolves this node's client and peer names, and the peer names of the other nodes. */
  lookups({ node: self, etcd, initialCluster }: MemberSpec, light: boolean): Promise<NodeDnsLookup[]> {
    const own = [...etcd.advertiseClientURLs, ...etcd.initialAdvertisePeerURLs];
    return Promise.all(
      initialCluster.flatMap(({ name: node, peerURLs }) =>
        [...new Set((node === self ? own : peerURLs).map(urlHostname))]
          .filter(isDnsName)
          .map(async (name) => ({ node, ...(await this.lookup(name, light)) })),
      ),
    );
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
