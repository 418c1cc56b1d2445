/** Test fixtures for the diagnosis. */
import type { HealStatus, NodeObservation, PeerView, WaitReason } from '@etcd-agent/protocol';
import type { ClusterStatusInputs } from '../cluster/status/gather.js';
import type { AgentFailure, AgentReport } from '../cluster/status/gather-agents.js';
import { clusterRecordOf, nodeAddresses } from './bootstrap-scenarios.js';
import { healStatusOf, peerView } from './healing.js';

/** How a node differs from a healthy one. */
export interface StagedNode {
  /** What the coordinator's probe finds. */
  readonly etcd?: 'unhealthy' | 'silent';
  readonly status?: object;
  readonly endpoint?: object;
  readonly failure?: AgentFailure['kind'];
  readonly waits?: readonly WaitReason[];
  /** The nodes that this node's agent cannot reach. */
  readonly misses?: readonly string[];
  readonly view?: Partial<PeerView>;
  readonly healing?: Partial<HealStatus>;
  readonly observation?: Partial<NodeObservation>;
  readonly report?: Partial<AgentReport>;
  readonly isRemoved?: true;
}

/** @param name a rule, or `RULE/CAUSE` */
export function waitOf(name: string, evidence?: WaitReason['evidence']): WaitReason {
  const [rule = name, cause] = name.split('/');
  return { rule, cause, reason: `reason for ${rule}`, evidence };
}

/** Builds the facts of a cluster with the nodes n0, n1 and n2. */
export function statusFactsOf(
  staged: Readonly<Record<string, StagedNode>> = {},
  change: object = {},
  settings: object = {},
): ClusterStatusInputs {
  const addresses = nodeAddresses(3);
  const nodes = addresses.map(({ name }) => ({ name, ...staged[name] }));
  const unwanted = nodes.filter(({ isRemoved }) => isRemoved).map(({ name }) => name);
  return {
    cluster: { topology: { name: 'test', pki: {}, etcd: {}, ...settings }, nodeAddresses: addresses },
    record: { ...clusterRecordOf(addresses, true), unwanted },
    desired: addresses.filter(({ name }) => !unwanted.includes(name)),
    observed: {
      endpoints: nodes.filter(({ isRemoved }) => !isRemoved).map((node) => endpointOf(node.name, node)),
    },
    agents: {
      rows: nodes.map(({ name, failure, observation }) => ({
        name,
        address: '',
        connected: failure === undefined,
        version: null,
        state: observation?.service?.kind ?? 'active',
        pendingRestart: null,
      })),
      reports: nodes.filter(({ failure }) => failure === undefined).map((node) => reportOf(node.name, node)),
      failures: nodes.flatMap(({ name, failure }) =>
        failure
          ? {
              node: name,
              kind: failure,
              exit: 'unreachable',
              what: failure,
              ...(failure === 'tooOld' && { version: '0.5.0' }),
            }
          : [],
      ),
      certificates: [],
      hashed: [],
      olderSpecs: [],
    },
    certificates: [],
    knownCas: [],
    at: new Date('2026-01-01T00:10:00.000Z'),
    ...change,
  } as unknown as ClusterStatusInputs;
}

function endpointOf(name: string, { etcd, status, endpoint }: StagedNode): object {
  const leader = etcd === undefined ? 'id-n0' : 'none';
  const response = {
    memberId: `id-${name}`,
    leader,
    version: '3.5.16',
    raftTerm: '2',
    raftIndex: '9',
    dbSizeBytes: 0,
  };
  return {
    name,
    health: etcd === undefined ? { kind: 'healthy' } : { kind: 'unhealthy', why: 'timed out' },
    status: etcd === 'silent' ? undefined : { ...response, ...status },
    ...endpoint,
  };
}

function reportOf(node: string, staged: StagedNode): object {
  const { etcd = 'healthy', waits = [], misses = [] } = staged;
  const sights = ['n0', 'n1', 'n2']
    .filter((other) => other !== node)
    .map((other): PeerView['sights'][number] => ({
      node: other,
      agent: misses.includes(other) ? 'silent' : 'up',
      agentForMs: 60_000,
      etcd: misses.includes(other) ? 'silent' : 'healthy',
      etcdForMs: 60_000,
    }));
  const view = peerView(node, { sights, etcd: etcd === 'silent' ? 'down' : etcd, ...staged.view });
  return {
    node,
    view,
    healing: healStatusOf(node, { view, waiting: [...waits], ...staged.healing }),
    observation: {
      observedAt: '2026-01-01T00:10:00.000Z',
      agent: { startedAt: '2026-01-01T00:00:00.000Z' },
      service: { kind: 'active' },
      dataDir: { kind: 'ours', wal: { kind: 'present' } },
      waiting: waits,
      ...staged.observation,
    },
    ...staged.report,
  };
}
