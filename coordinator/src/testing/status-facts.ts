/** Test fixtures for `status`. */
import type { ClusterStatusInputs } from '../cluster/status/gather.js';
import type { AgentReport, AgentStatusRow } from '../cluster/status/gather-agents.js';
import { nodeAddresses } from './bootstrap-scenarios.js';

interface Changes {
  readonly removed?: readonly string[];
  /** Applies to every agent. */
  readonly agent?: Partial<AgentStatusRow>;
  /** Returns the optional responses of an agent. By default, it has none. */
  readonly report?: (node: string) => Partial<AgentReport>;
}

/** Builds the facts of a healthy cluster with the nodes n0, n1 and n2. */
export function statusFactsOf({ removed = [], agent, report }: Changes = {}): ClusterStatusInputs {
  const nodes = nodeAddresses(3);
  const wanted = nodes.filter(({ name }) => !removed.includes(name));
  return {
    cluster: { topology: { name: 'test', pki: {}, etcd: {} }, nodeAddresses: nodes },
    record: { clusterId: 'c', unwanted: removed, previous: [] },
    desired: wanted,
    observed: { endpoints: wanted.map(({ name }) => ({ name, health: { kind: 'healthy' } })) },
    agents: {
      rows: nodes.map(({ name }) => ({
        name,
        address: '',
        connected: true,
        state: '',
        pendingRestart: null,
        ...agent,
      })),
      reports: nodes.map(({ name }) => ({ node: name, observation: { waiting: [] }, ...report?.(name) })),
      certificates: [],
      hashed: [],
      notes: [],
      olderSpecs: [],
    },
    certificates: [],
    knownCas: [],
    at: new Date(),
  } as unknown as ClusterStatusInputs;
}
