/** Combines what runs on the hosts with the keys that only the operator can choose. */
import { envVariableOf } from '@etcd-agent/etcd';
import type { TopologySection } from '../../inspect/plan/draft-nodes.js';
import { draftTopology } from '../../inspect/plan/draft-topology.js';
import type { InspectionFacts } from '../../inspect/plan/facts.js';
import { etcdSettingValue } from '../../inspect/plan/match-members.js';
import type { DiscoveredMember } from './refuse-take.js';

/** The stored topology as the operator wrote it, without defaults. */
export interface StoredTopologyDocument extends TopologySection {
  readonly name: string;
  readonly nodes: readonly TopologySection[];
  readonly etcd?: TopologySection;
  readonly pki?: TopologySection;
}

/**
 * Returns the contents of the new topology file. Undefined values are to be skipped.
 * @param walDisks for each node, the `walDir` that contains its WAL, or null if the WAL has no disk of its own
 */
export function deriveTopology(
  stored: StoredTopologyDocument,
  facts: InspectionFacts,
  members: readonly DiscoveredMember[],
  walDisks: ReadonlyMap<string, string | null>,
): StoredTopologyDocument {
  const draft = draftTopology(facts, members, stored.name).document as StoredTopologyDocument;
  const nodes = stored.nodes.map((own): TopologySection => {
    const found = draft.nodes[members.findIndex(({ node }) => node === own.name)]!;
    return {
      ...found,
      name: own.name,
      dns: union(own.dns, found.dns),
      ips: union(own.ips, found.ips),
      agentPort: own.agentPort,
      walDir: walDisks.get(own.name as string) ?? undefined,
    };
  });
  const isWalDirShared = new Set(nodes.map(({ walDir }) => walDir)).size === 1;
  // The operator's value applies only to an option that is in use but that the draft omits, as when members differ.
  const drafted = (draft.etcd?.options ?? {}) as TopologySection;
  const isOpen = (name: string) =>
    members.some(({ etcd }) => etcdSettingValue(etcd, name) !== undefined) &&
    !Object.keys(drafted).map(envVariableOf).includes(name);
  const chosen = Object.entries(stored.etcd?.options ?? {}).filter(([name]) => isOpen(envVariableOf(name)));
  const options = { ...drafted, ...Object.fromEntries(chosen) };
  return {
    ...stored,
    nodes: isWalDirShared ? nodes.map((node) => ({ ...node, walDir: undefined })) : nodes,
    etcd: {
      ...draft.etcd,
      walDir: isWalDirShared ? nodes[0]?.walDir : undefined,
      options: Object.keys(options).length === 0 ? undefined : options,
      install: stored.etcd?.install,
    },
  };
}

function union(...lists: readonly unknown[]): unknown[] | undefined {
  const all = lists.flatMap((list) => (Array.isArray(list) ? list : []));
  return all.length === 0 ? undefined : [...new Set(all)];
}
