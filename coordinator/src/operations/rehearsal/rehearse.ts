/**
 * Tests settings, addresses and binaries on the hosts before applying them to any member. The agents must be running,
 * but etcd can be down.
 */

import { effectiveQuota, harmfulSettings, typicalValueBytes } from '@etcd-agent/etcd';
import { formatBytes } from '@etcd-agent/protocol';
import { changeThenApplyAdvice, editTopologyAdvice } from '../../base/advice/refusals.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../base/advice/warning.js';
import type { CommandContext } from '../../base/context.js';
import { Failure, type Remedy } from '../../base/failure.js';
import { type AgentConnections, combineNodeFailures, runOnAllAgents } from '../../cluster/link/connect.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import type { HostDnsLookups } from '../../cluster/preflight/check-dns.js';
import { checkSourceAddress } from '../../cluster/preflight/check-network.js';
import { openCluster, readClusterRecord } from '../../cluster/record/open-cluster.js';
import { etcdSettingsOf } from '../../cluster/specs/plan/tuning.js';
import { isHttp, isLoopback } from '../../store/topology/addresses.js';
import { withOldAndNewAddresses } from '../../store/topology/changes/address-moves.js';
import { type NodeAddress, nodeAddressesOf } from '../../store/topology/node-addresses.js';
import type { Topology } from '../../store/topology/read.js';
import { etcdTuningOf } from '../../store/topology/schema/etcd-settings.js';
import { checkHostConnectivity, type HostConnectivityFindings } from './check-hosts.js';
import { checkNameResolution } from './check-names.js';

/**
 * Timeout for the request that tests a configuration on an agent. Longer than the agent's own deadline, so that the
 * agent has time to return a specific error.
 */
const responseMsMax = 180_000;

export interface TopologyRehearsalOptions {
  readonly connections: AgentConnections;
  /** The target topology. */
  readonly topology: Topology;
  /** The nodes on which etcd will be started with the target topology's settings. Defaults to all reachable nodes. */
  readonly nodes?: readonly string[];
  /**
   * SHA-256 of the etcd archive or binary to test. The file must already be on the hosts. If omitted, the installed
   * etcd is tested.
   */
  readonly program?: string | undefined;
  /** Whether the current databases will be replaced. If so, their size is not checked against the quota. */
  readonly replacesData?: boolean;
  /** Whether an etcd that the agents do not manage yet is using the addresses. If so, they are not checked. */
  readonly isUnmanaged?: boolean;
}

/**
 * Tests the target topology on the hosts and returns any warnings. Throws Failure if the topology would leave a member
 * unable to serve requests.
 */
export async function rehearseTopology(
  { progress, stateDir }: Pick<CommandContext, 'progress' | 'stateDir'>,
  {
    connections,
    topology,
    nodes,
    program,
    replacesData = false,
    isUnmanaged = false,
  }: TopologyRehearsalOptions,
): Promise<Warning[]> {
  const missing = connections.failures.filter(({ nodeAddress }) => nodes?.includes(nodeAddress.name));
  if (missing.length > 0) throw combineNodeFailures(missing);
  // The agent connections may still refer to the nodes' old addresses, so pair each connection with the address in the
  // target topology.
  const peers = nodeAddressesOf(topology).flatMap((nodeAddress) =>
    connections.links
      .filter((link) => link.nodeAddress.name === nodeAddress.name)
      .map((link) => ({ ...link, nodeAddress })),
  );
  const links = peers.filter(({ nodeAddress }) => nodes?.includes(nodeAddress.name) ?? true);
  const names = links.map(({ nodeAddress }) => nodeAddress.name);
  if (names.length === 0) return [];
  const inherited = await refuseHarmfulSettings(stateDir, topology, names);
  return progress.phase(`Test the etcd settings on ${names.join(', ')}`, async () => {
    const lookups = await checkNameResolution(stateDir, peers);
    const securing = await securedPeers(stateDir, nodeAddressesOf(topology));
    const { unbindable, unreachable, sources, databases } = await checkHostConnectivity(
      isUnmanaged ? [] : links,
      peers,
      topology,
      securing,
    );
    if (unbindable[0] !== undefined) {
      const problems = unbindable.map(({ node, problem }) => `${node}: ${problem}`);
      refuse('etcd could not listen on its addresses', problems, cannotListenAdvice(unbindable[0]));
    }
    refuse('a new peer address is unreachable', unreachable, {
      next: `open the port in the firewalls between the hosts; or ${editTopologyAdvice('correct the address')}`,
    });
    if (!isUnmanaged) await refuseUncertifiedSources(stateDir, topology, sources, lookups, securing);
    if (!replacesData) refuseOverQuota(databases, topology);
    if (inherited.length > 0)
      return inherited.map((problem) =>
        warning('existing', `the change was not tested in advance because ${problem}`),
      );
    const results = await runOnAllAgents(links, (link) => runTemporaryEtcd(link, topology, program));
    const problems = results.flatMap((result, at) =>
      result.problems.map((problem) => `${names[at]}: ${problem}`),
    );
    refuse('the settings failed a test on a temporary etcd instance', problems, rehearsalFailedAdvice());
    return [...new Set(results.flatMap(({ skipped }) => skipped ?? []))].map((why) => {
      const affected = names.filter((_, at) => results[at]!.skipped === why);
      return warning('unknown', `the change was not tested in advance on ${affected.join(', ')}: ${why}`);
    });
  });
}

/**
 * Validates the settings locally and throws if a value is unsafe. An unsafe value that the cluster already uses
 * produces only a warning, because earlier releases accepted such values and rejecting them now could block a repair.
 */
export async function refuseHarmfulSettings(
  stateDir: string,
  { etcd }: Topology,
  nodes: readonly string[],
): Promise<string[]> {
  const problems = harmfulSettings(etcd);
  if (problems.length === 0) return [];
  const { state, topology } = await openCluster(stateDir);
  const inherited =
    (await readClusterRecord(state))?.completedAt === undefined ? [] : harmfulSettings(topology.etcd);
  const added = problems
    .filter((problem) => !inherited.includes(problem))
    .map((problem) => `${nodes.join(', ')}: ${problem}`);
  refuse('these etcd settings would break the cluster', added, rehearsalFailedAdvice());
  return problems;
}

function refuseOverQuota(databases: HostConnectivityFindings['databases'], { etcd }: Topology): void {
  const quota = effectiveQuota(etcd);
  refuse(
    `the database does not fit within ${etcd.quotaBackendBytes ? 'the' : "etcd's default"} quota of ${formatBytes(quota)}`,
    databases
      .filter(({ bytes }) => bytes + typicalValueBytes >= quota)
      .map(({ node, bytes }) => `${node}: the database size is ${formatBytes(bytes)}`),
    {
      cause: 'etcd would raise a NOSPACE alarm and reject every write',
      next: `${editTopologyAdvice('raise etcd.quotaBackendBytes')}; or shrink the database: ${coordinator()} compact, then ${coordinator()} defrag`,
    },
  );
}

async function runTemporaryEtcd(
  { call, nodeAddress }: NodeLink,
  { etcd }: Topology,
  binary: string | undefined,
): Promise<{ readonly problems: readonly string[]; readonly skipped?: string }> {
  const choice = binary === undefined ? {} : { program: binary };
  const result = await call(
    'rehearsal.run',
    { settings: etcdSettingsOf(etcdTuningOf({ etcd }), nodeAddress), ...choice },
    responseMsMax,
  );
  if (result.kind === 'failed') return result;
  return result.kind === 'skipped' ? { problems: [], skipped: result.why } : { problems: [] };
}

function refuse(what: string, where: readonly string[], advice: Remedy): void {
  if (where.length > 0) throw new Failure({ exit: 'refused', what, where, ...advice });
}

function rehearsalFailedAdvice(): Remedy {
  return { next: editTopologyAdvice('correct the etcd settings') };
}

function cannotListenAdvice({ node }: { readonly node: string }): Remedy {
  return {
    next: `on ${node}: free the port or assign the address (see ss -ltnp and ip address); or ${editTopologyAdvice('use another address or port')}`,
  };
}

/** Returns the nodes whose peer URL changes from http to https. */
async function securedPeers(stateDir: string, targets: readonly NodeAddress[]): Promise<string[]> {
  const { nodeAddresses } = await openCluster(stateDir);
  return nodeAddresses
    .filter(
      ({ name, peerURL }) =>
        isHttp(peerURL) && targets.some((each) => each.name === name && !isHttp(each.peerURL)),
    )
    .map(({ name }) => name);
}

/**
 * Throws Failure if a node would connect to a new peer address from an address that its certificate will not cover,
 * because etcd rejects such connections. This typically happens if only some of the nodes have a `peerAddress`.
 * `securing` lists the members that switch from http, where etcd does not check the source address, to https.
 */
async function refuseUncertifiedSources(
  stateDir: string,
  { nodes }: Topology,
  sources: HostConnectivityFindings['sources'],
  lookups: readonly HostDnsLookups[],
  securing: readonly string[] = [],
): Promise<void> {
  const checked = nodes.map(
    ({ address, peerAddress }) => peerAddress ?? (securing.length > 0 ? address : undefined),
  );
  if (checked.every((each) => each === undefined || isLoopback(each))) return;
  const { nodeAddresses } = await openCluster(stateDir);
  const failed = sources
    .map(({ nodeAddress: after, probes }) => {
      const before = nodeAddresses.find(({ name }) => name === after.name) ?? after;
      const dns = lookups.find(({ nodeAddress }) => nodeAddress.name === after.name);
      return checkSourceAddress({ nodeAddress: withOldAndNewAddresses({ before, after }), probes, dns });
    })
    .filter(({ result }) => result === 'fail');
  if (failed.length > 0)
    throw new Failure({
      exit: 'refused',
      what: 'the members would reject connections on the peer network',
      where: failed.map(({ node, message }) => `${node}: ${message}`),
      next: changeThenApplyAdvice(
        "set the node's peerAddress to the reported source address, or add that address to its ips list",
      ),
    });
}
