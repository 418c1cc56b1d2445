/**
 * Manages the agent connections during bootstrap. Connects to all nodes in parallel, and enrols new nodes once the
 * operator has confirmed.
 */

import { combineNodeFailures, connectToNodes, runOnAllAgents } from '../../../cluster/link/connect.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { readJoinToken } from '../../../cluster/link/join-tokens.js';
import { enrolledNodes } from '../../../cluster/link/node-records.js';
import { type Cluster, clusterLinkCredentials } from '../../../cluster/record/open-cluster.js';
import { memberSpecs, type SpecInputs, specDigests } from '../../../cluster/specs/specs.js';
import type { ClusterRecord } from '../../../store/state/records.js';

export class BootstrapLinks {
  all: readonly NodeLink[] = [];
  /** Nodes with an outstanding join token. */
  toEnrol: ReadonlySet<string> = new Set();
  /** Certificates of all enrolled agents. Includes offline agents, so that their peers continue to trust them. */
  private certificates: SpecInputs['certificates'] = new Map();

  constructor(private readonly cluster: Cluster) {}

  /**
   * Connects to every enrolled node. If `mayEnrol` is set, also enrols the nodes that have a join token. Throws Failure
   * if a required node is unreachable.
   */
  async connect(record: ClusterRecord | undefined, mayEnrol: boolean): Promise<void> {
    const { state, topology, nodeAddresses } = this.cluster;
    this.close();
    this.toEnrol = mayEnrol ? new Set() : new Set(await namesWithTokens(this.cluster));
    const { links, failures } = await connectToNodes(
      nodeAddresses.filter(({ name }) => !this.toEnrol.has(name)),
      { state, cluster: topology.name, credentials: await clusterLinkCredentials(this.cluster), mayEnrol },
    );
    this.all = links;
    // Ignore connection failures for removed members, because their hosts may be permanently offline.
    const missing = failures.filter(
      ({ nodeAddress }) => record?.unwanted.includes(nodeAddress.name) !== true,
    );
    if (missing.length > 0) throw combineNodeFailures(missing);
    this.certificates = await enrolledNodes(
      state,
      nodeAddresses.map(({ name }) => name),
    );
  }

  named(nodes: readonly string[]): readonly NodeLink[] {
    return this.all.filter(({ nodeAddress }) => nodes.includes(nodeAddress.name));
  }

  async onNodes(nodes: readonly string[], act: (link: NodeLink) => Promise<unknown>): Promise<void> {
    await runOnAllAgents(this.named(nodes), act);
  }

  specs(record: ClusterRecord) {
    return memberSpecs(this.inputs(record), record.generation);
  }

  digests(record: SpecInputs['record']) {
    return specDigests(this.inputs(record));
  }

  close(): void {
    for (const link of this.all) link.close();
  }

  private inputs(record: SpecInputs['record']): SpecInputs {
    const { topology, nodeAddresses } = this.cluster;
    return { topology, nodeAddresses, record, certificates: this.certificates };
  }
}

async function namesWithTokens({ state, nodeAddresses }: Cluster): Promise<string[]> {
  const tokens = await Promise.all(nodeAddresses.map(({ name }) => readJoinToken(state, name)));
  return nodeAddresses.filter((_nodeAddress, index) => tokens[index] !== undefined).map(({ name }) => name);
}
