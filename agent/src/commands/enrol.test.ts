import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { encodeJoinToken, type JoinToken } from '@etcd-agent/protocol';
import { afterEach, expect, test, vi } from 'vitest';
import { bareHost } from '../adopt/testing/layouts.js';
import { testIdentity } from '../certificates/testing/test-pki.js';
import { enrol } from './enrol.js';

afterEach(() => vi.restoreAllMocks());

const token: JoinToken = {
  id: randomUUID(),
  cluster: 'c',
  node: 'etcd0',
  agentCaSha256: 'a'.repeat(64),
  secret: 'A'.repeat(22),
  expiresAt: '2999-01-01T00:00:00Z',
};

/** Installs a token on a host that already runs a member. */
async function install(change: Partial<JoinToken>, replacesCoordinator: boolean) {
  vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const { fake, host, spec } = bareHost({
    token: encodeJoinToken({ ...token, ...change }),
    'agent.yaml': '{}',
  });
  await host.store.saveIdentity(testIdentity);
  await host.store.saveSpec(spec);
  const { stateDir, runDir } = host.config;
  const sources = { file: fake.path('agent.yaml'), environment: {}, flags: { stateDir, runDir } };
  return {
    error: await enrol(sources, fake.path('token'), replacesCoordinator).catch(String),
    hasToken: existsSync(host.paths.joinToken),
    isAuthorized: existsSync(fake.path('agent/new-coordinator.json')),
  };
}

test('a token authorizes a new coordinator only with --replace-coordinator', async () => {
  expect(await install({}, false)).toEqual({ hasToken: true, isAuthorized: false });
  expect(await install({ cluster: 'd' }, true)).toEqual({ hasToken: true, isAuthorized: true });
});

test.each([
  ['has expired', { expiresAt: '2020-01-01T00:00:00Z' }, true, 'expired'],
  ['is for another node', { node: 'etcd1' }, true, 'is for etcd1'],
  ['is for another cluster', { cluster: 'd' }, false, 'is for etcd0 of d'],
])('a token that %s changes nothing', async (_, change, replacesCoordinator, why) => {
  expect(await install(change, replacesCoordinator)).toEqual({
    error: expect.stringContaining(why),
    hasToken: false,
    isAuthorized: false,
  });
});
