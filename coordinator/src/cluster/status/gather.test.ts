import { afterEach, expect, test, vi } from 'vitest';
import * as authority from '../../store/ca/authority.js';
import { statusFactsOf } from '../../testing/status-facts.js';
import * as agents from '../agents/query-agents.js';
import * as members from '../members/probe-members.js';
import type { Cluster } from '../record/open-cluster.js';
import { readThroughAgents } from './gather.js';

afterEach(() => void vi.restoreAllMocks());

const health = {
  kind: 'unhealthy',
  why: 'connect ECONNREFUSED 10.0.0.12:2379',
  error: 'unavailable',
} as const;
const blocked = statusFactsOf({ n2: { etcd: 'silent', endpoint: { health }, view: { etcd: 'healthy' } } });

test.each([
  ['serves only its agent', ['n2'], true, blocked],
  ['has started since the first probe', [], true, statusFactsOf({})],
  ["has failed since its agent's last poll", [], false, blocked],
])('if a member %s, the blocked client ports are %j', async (_, expected, healthy, later) => {
  const cluster = blocked.cluster as Cluster;
  vi.spyOn(authority, 'readAdminCredentials').mockResolvedValue({} as never);
  vi.spyOn(agents, 'withAgents').mockImplementation(async (_, nodes) => ({
    responded: nodes.map((nodeAddress) => ({ nodeAddress, value: { etcd: { kind: 'answering', healthy } } })),
  }));
  vi.spyOn(members, 'probeCluster').mockImplementation(async (nodes) => ({
    members: undefined,
    endpoints: later.observed!.endpoints.filter(({ name }) => nodes.some((node) => node.name === name)),
  }));
  expect(await readThroughAgents(cluster, blocked.observed, blocked.agents)).toEqual(expected);
});
