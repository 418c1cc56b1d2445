import { afterEach, expect, test, vi } from 'vitest';
import * as authority from '../../store/ca/authority.js';
import { fakeConnections, fakeLink } from '../../testing/fake-agents.js';
import { type StagedNode, statusFactsOf } from '../../testing/status-facts.js';
import * as agents from '../agents/query-agents.js';
import * as members from '../members/probe-members.js';
import type { Cluster } from '../record/open-cluster.js';
import { confirmProbe } from './confirm-probe.js';
import { diagnose } from './diagnose.js';
import type { ClusterStatusInputs } from './gather.js';

afterEach(() => void vi.restoreAllMocks());

/** `later` is what a second probe finds, and `healthy` is the result of the agents' new reads. */
async function confirmed(first: ClusterStatusInputs, later: ClusterStatusInputs, healthy: boolean) {
  const handlers = { 'node.observe': () => ({ etcd: { kind: 'answering', healthy } }) as never };
  vi.spyOn(authority, 'readAdminCredentials').mockResolvedValue({} as never);
  vi.spyOn(agents, 'withAgents').mockImplementation((_, nodes, act) =>
    act(fakeConnections(nodes.map((node) => fakeLink(node, handlers)))),
  );
  vi.spyOn(members, 'probeCluster').mockResolvedValue(later.observed!);
  const probe = await confirmProbe(
    first.cluster as Cluster,
    first.observed!,
    first.agents,
    async () => later.observed!,
  );
  return { ...first, ...probe };
}

const onAll = (node: StagedNode) => statusFactsOf({ n0: node, n1: node, n2: node });
const serving = statusFactsOf({});
const refused = { kind: 'unhealthy', why: 'connect ECONNREFUSED 10.0.0.12:2379', error: 'unavailable' };
const blocked = statusFactsOf({
  n2: { etcd: 'silent', endpoint: { health: refused }, view: { etcd: 'healthy' } },
});
const timeout = {
  etcd: 'silent',
  endpoint: { health: { kind: 'unhealthy', why: 'no answer in 5 s', error: 'deadline' } },
} as const;
const timedOut = onAll({ ...timeout, view: { etcd: 'healthy' } });

test.each([
  ['serves only its agent', ['n2'], true, blocked],
  ['has started since the first probe', [], true, serving],
  ["has failed since its agent's last poll", [], false, blocked],
])('if a member %s, the blocked client ports are %j', async (_, expected, healthy, later) => {
  expect((await confirmed(blocked, later, healthy)).agentReads).toEqual(expected);
});

test.each([
  ['only the first probe times out', timedOut, serving, true, 'serving', 'ok'],
  [
    "the agents' views are unread too",
    onAll({ ...timeout, report: { view: undefined } }),
    serving,
    true,
    'serving',
    'ok',
  ],
  [
    "the agents' last polls have timed out too",
    onAll({ ...timeout, view: { etcd: 'unhealthy' } }),
    serving,
    true,
    'serving',
    'ok',
  ],
  [
    'only the test writes time out',
    onAll({ endpoint: { writeError: { kind: 'deadline' } } }),
    serving,
    true,
    'serving',
    'ok',
  ],
  ['both probes time out, but the agents read', timedOut, timedOut, true, 'unknown', 'degraded'],
  ['the agents cannot read either', timedOut, serving, false, 'down', 'noQuorum'],
])('if %s, the verdict follows the evidence', async (_, first, later, healthy, verdict, exit) => {
  expect(diagnose(await confirmed(first, later, healthy))).toMatchObject({ verdict, exit });
});

test('conflicting evidence gets no advice to repair or recover', async () => {
  const { problems } = diagnose(await confirmed(timedOut, timedOut, true));
  expect(problems.map(({ id }) => id)).toEqual(['quorumDisputed']);
});
