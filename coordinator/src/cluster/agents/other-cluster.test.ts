/** Tests the advice for a member whose host has been reused for another cluster. */
import { DialError } from '@etcd-agent/platform';
import { beforeEach, expect, test, vi } from 'vitest';
import * as authority from '../../store/ca/authority.js';
import { nodeAddresses } from '../../testing/bootstrap-scenarios.js';
import { toNodeFailure } from '../link/dial-error.js';
import type { Cluster } from '../record/open-cluster.js';
import { connectToAgents } from './query-agents.js';

beforeEach(() => {
  vi.spyOn(authority, 'readLinkCredentials').mockResolvedValue(undefined as never);
  return () => vi.restoreAllMocks();
});

/** The agent on n2 fails with `error`, and `accepting` others accept the coordinator. */
async function adviceFor(error: DialError, accepting: number) {
  const nodes = nodeAddresses(3);
  const connectToNodes = async () => ({
    links: nodes.slice(0, accepting).map((nodeAddress) => ({ nodeAddress })),
    failures: [{ nodeAddress: nodes[2]!, failure: toNodeFailure(nodes[2]!, error) }],
  });
  const cluster = { topology: { name: 'c' }, session: { connectToNodes } } as unknown as Cluster;
  const { failures } = await connectToAgents(cluster, nodes);
  return failures[0]!.failure.parts;
}

const rejected = new DialError(
  'refused',
  "the client certificate was not issued by this cluster's agent CA",
  401,
);

test.each([
  ['rejects the coordinator', rejected],
  [
    'has a certificate from another CA',
    new DialError('tls', 'self-signed', undefined, 'SELF_SIGNED_CERT_IN_CHAIN'),
  ],
])(
  'a host that %s belongs to another cluster if other agents accept the state directory',
  async (_, error) => {
    const { exit, cause, next } = await adviceFor(error, 2);
    expect(exit).toBe('identity');
    expect(cause).toContain('so the host belongs to another cluster');
    expect(next).toContain('member remove n2');
    expect(next).not.toContain('adopt');
  },
);

test('if no agent accepts the state directory, it may be the wrong one', async () => {
  expect((await adviceFor(rejected, 0)).next).toContain('adopt the cluster again');
});

test.each([
  ['is not enrolled', new DialError('tls', 'self-signed', undefined, 'DEPTH_ZERO_SELF_SIGNED_CERT')],
  ['has an expired CA certificate', new DialError('refused', 'not valid (CERT_HAS_EXPIRED)', 401)],
  [
    'has a wrong clock',
    new DialError('refused', 'not valid (CERT_NOT_YET_VALID)', 401, undefined, -3_600_000),
  ],
  ['is down', new DialError('timeout', 'timed out')],
])('a host that %s keeps its own advice', async (_, error) => {
  expect(await adviceFor(error, 2)).toEqual(await adviceFor(error, 0));
});
