import { formatLogin } from '@etcd-agent/etcd';
import { expect, it, vi } from 'vitest';
import { loginFile, readLogin } from '../../store/ca/etcd-login-file.js';
import type { TopologyFile } from '../../store/topology/schema/schema.js';
import { certifiedCluster } from '../../testing/certified-cluster.js';
import { failingCall } from '../../testing/fake-node.js';
import { serveGrpc } from '../../testing/grpc-server.js';
import { distributeEtcdLogin, ensureEtcdLogin, isLoginNewerThan, removeEtcdLogin } from './etcd-login.js';

const withPasswords = { etcd: { clientCertificates: 'ignore' } } as Pick<TopologyFile, 'etcd'>;
const agentLogin = formatLogin({ name: 'etcd-agent-00000000', password: () => '0'.repeat(48) });
const noMembers = { endpoints: [], tls: {} };

it('creates no login if certificates identify the agents', async () => {
  const { state, cluster, links } = await certifiedCluster();
  await ensureEtcdLogin(state, cluster.topology, links, noMembers);
  await distributeEtcdLogin(state, cluster.topology, links);
  expect(await readLogin(state)).toBeUndefined();
});

it('stores a new login before any agent gets it, and keeps it on the next attempt', async () => {
  const { state, nodes, links, record } = await certifiedCluster();
  nodes[2].handlers['login.set'] = vi.fn(nodes[2].handlers['login.set']).mockImplementationOnce(failingCall);
  await expect(distributeEtcdLogin(state, withPasswords, links)).rejects.toThrow('injected');
  const stored = await state.text(...loginFile);
  nodes[0].login = 'stale:secret';
  await distributeEtcdLogin(state, withPasswords, links);
  expect(nodes.map(({ login }) => login)).toEqual([stored, stored, stored]);
  expect(await isLoginNewerThan(state, record.bootstrapId)).toBe(true);
});

it("recovers an agent's login, and does not replace it while that agent fails", async () => {
  const { state, nodes, links, record } = await certifiedCluster();
  nodes[2].login = agentLogin;
  nodes[2].handlers['login.get'] = vi.fn(nodes[2].handlers['login.get']).mockImplementationOnce(failingCall);
  await expect(distributeEtcdLogin(state, withPasswords, links)).rejects.toThrow('injected');
  await distributeEtcdLogin(state, withPasswords, links);
  expect(nodes[0].login).toContain(agentLogin);
  expect(await isLoginNewerThan(state, record.bootstrapId)).toBe(false);
});

it('keeps the login everywhere if etcd cannot create or delete its user', async () => {
  const { state, nodes, links } = await certifiedCluster();
  await expect(ensureEtcdLogin(state, withPasswords, links, noMembers)).rejects.toThrow('cannot create');
  await expect(removeEtcdLogin(state, links, noMembers)).rejects.toThrow('cannot delete');
  expect(await state.text(...loginFile)).toBe(nodes[0].login);
});

it('removes the login through the next member if one fails, and from the state directory last', async () => {
  const { state, nodes, links } = await certifiedCluster();
  const unavailable = await serveGrpc({}, { status: '14' });
  const root = { endpoints: [unavailable, await serveGrpc({})], tls: {} };
  await distributeEtcdLogin(state, withPasswords, links);
  nodes[2].handlers['login.set'] = vi.fn(nodes[2].handlers['login.set']).mockImplementationOnce(failingCall);
  await expect(removeEtcdLogin(state, links, root)).rejects.toThrow('injected');
  await removeEtcdLogin(state, links, root);
  await removeEtcdLogin(state, links, noMembers);
  expect(nodes.map(({ login }) => login)).toEqual([null, null, null]);
  expect((await state.names('admin')).filter((name) => name.includes('login'))).toEqual([]);
});

it('creates an etcd administrator with the login that the agents received', async () => {
  const { state, nodes, links } = await certifiedCluster();
  const logins: string[] = [];
  const roles = new Map<string, string>();
  const endpoint = await serveGrpc({
    UserAdd: (user) => logins.push(formatLogin({ name: user.text(1), password: () => user.text(2) })),
    UserGrantRole: (grant) => roles.set(grant.text(1), grant.text(2)),
  });
  await ensureEtcdLogin(state, withPasswords, links, { endpoints: [endpoint], tls: {} });
  expect(logins).toEqual([nodes[2].login]);
  expect([...roles]).toEqual([[(await readLogin(state))!.name, 'root']]);
});
