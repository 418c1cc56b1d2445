import { keyMatches, serialsOf } from '@etcd-agent/pki';
import { expect, it, vi } from 'vitest';
import {
  nodesWithRevokedConnections,
  recordClosedConnections,
} from '../../../cluster/revocation/open-connections.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import { localSigner } from '../../../store/ca/issue.js';
import {
  readIssuedCertificates,
  saveIssuedCertificates,
} from '../../../store/ca/ledger/issued-certificates.js';
import { readLedger, recordCertificates } from '../../../store/ca/ledger/ledger.js';
import {
  addApplication,
  type CertifiedCluster,
  certifiedCluster,
} from '../../../testing/certified-cluster.js';
import { newCsr } from '../../../testing/fake-node.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import { renewLocalCertificates } from '../certificates/renew-local.js';
import { revokeCertificatesChange } from './revoke-change.js';

async function setUp(extraYaml?: string) {
  const world = await certifiedCluster(extraYaml);
  const revoke = (which?: string) =>
    world.run(
      revokeCertificatesChange(
        world.context,
        which === undefined ? { kind: 'operator' } : { kind: 'application', which },
      ),
    );
  return { ...world, revoke };
}

it('revokes only the named application, and reports each node that does not enforce it', async () => {
  const { cluster, nodes, revoke, outline, context } = await setUp();
  const certificate = await addApplication(cluster, 'app');
  await addApplication(cluster, 'other');
  nodes[1].isAgentDown = true;
  nodes[2].observation = {
    pendingRestart: { settings: ['ETCD_CLIENT_CRL_FILE'], trust: false, program: false },
  };
  expect(
    (await outline(revokeCertificatesChange(context, { kind: 'application', which: 'app' }))).confirmation,
  ).toBeDefined();
  const { missed } = await revoke('app');
  expect(missed.map(({ nodeAddress }) => nodeAddress.name)).toEqual(['n1', 'n2']);
  expect(nodes[0].revoked).toEqual({ etcd: serialsOf(certificate), peer: [] });
});

it('schedules a restart of every member, and a repeated command keeps only the remaining ones', async () => {
  const { cluster, state, revoke } = await setUp();
  await addApplication(cluster, 'app');
  await revoke('app');
  expect(await nodesWithRevokedConnections(state)).toEqual(['n0', 'n1', 'n2']);
  await recordClosedConnections(state, ['n0']);
  await revoke('app');
  expect(await nodesWithRevokedConnections(state)).toEqual(['n1', 'n2']);
});

it.each([
  ['the same key', true, []],
  ['a new key', false, ['n0', 'n1', 'n2']],
])('a certificate that was replaced by one with %s', async (_, keepsKey, restarts) => {
  const { cluster, state, revoke } = await setUp();
  const request = await newCsr();
  const previous = await addApplication(cluster, 'app', request);
  await addApplication(cluster, 'app', keepsKey ? request : undefined);
  await revoke(serialsOf(previous)[0]);
  expect(await nodesWithRevokedConnections(state)).toEqual(restarts);
});

it.each<[string, string, (world: CertifiedCluster, certificate: string) => Promise<unknown>]>([
  [
    'a node uses the same serial number',
    'the cluster depends on',
    ({ state }, pem) => recordCertificates(state, { node: 'n0' }, [{ list: 'etcd', pem }]),
  ],
  [
    'another application uses the same serial number',
    'other depends on',
    async ({ state }) => {
      const [issued] = await readIssuedCertificates(state);
      await saveIssuedCertificates(state, [issued!, { ...issued!, name: 'other' }]);
    },
  ],
  [
    'etcd ignores client certificates',
    'no effect',
    ({ state }) => state.write(`${threeNodeTopology}etcd: { clientCertificates: ignore }`, 'cluster.yaml'),
  ],
])('revokes nothing if %s', async (_, message, arrange) => {
  const world = await setUp();
  await arrange(world, await addApplication(world.cluster, 'app'));
  await expect(world.revoke('app')).rejects.toThrow(message);
  expect((await readLedger(world.state)).revoked.etcd).toEqual([]);
});

it("replaces the operator's key and revokes all its certificates, even while a member is down", async () => {
  const { cluster, state, nodes, revoke } = await setUp();
  const first = await readAdminCredentials(state);
  await renewLocalCertificates(cluster, { authorities: [], operator: true, coordinator: false }, new Date());
  const renewed = await readAdminCredentials(state);
  nodes[2].etcdError = () => 'unreachable';
  await revoke();
  const { cert, key } = await readAdminCredentials(state);
  expect(key).not.toBe(first.key);
  expect(keyMatches(cert, key)).toBe(true);
  expect(nodes[0].revoked.etcd).toEqual(serialsOf(first.cert + renewed.cert));
  expect(await nodesWithRevokedConnections(state)).toEqual(['n0', 'n1', 'n2']);
});

it.each<[string, string, (world: CertifiedCluster, current: string) => unknown]>([
  [
    'one member rejects the new certificate',
    'n1 does not accept',
    ({ nodes }, current) => {
      nodes[1].etcdError = (shown) => (shown === current ? undefined : 'tls');
    },
  ],
  [
    'the members reject both certificates',
    'pre-installation test',
    ({ nodes }) => {
      for (const node of nodes) node.etcdError = () => 'tls';
    },
  ],
  [
    'a node uses the same serial number',
    'the cluster depends on',
    ({ state }, pem) => recordCertificates(state, { node: 'n0' }, [{ list: 'etcd', pem }]),
  ],
])("keeps the operator's credentials if %s", async (_, message, arrange) => {
  const world = await setUp();
  const before = await readAdminCredentials(world.state);
  await arrange(world, before.cert);
  await expect(world.revoke()).rejects.toThrow(message);
  expect(await readAdminCredentials(world.state)).toEqual(before);
  expect((await readLedger(world.state)).revoked.etcd).toEqual([]);
});

it("refuses to revoke an application that shares the operator's serial number", async () => {
  const { state, revoke } = await setUp();
  const { cert: certificate } = await readAdminCredentials(state);
  await saveIssuedCertificates(state, [{ name: 'app', certificate, issuedAt: new Date().toISOString() }]);
  await expect(revoke('app')).rejects.toThrow('the cluster depends on');
});

it('does not lock out the operator if the CA reuses the serial number', async () => {
  const { state, revoke } = await setUp();
  const before = await readAdminCredentials(state);
  vi.spyOn(localSigner, 'issue').mockResolvedValue(before.cert);
  await expect(revoke()).rejects.toThrow('revoked serial number');
  expect(await readAdminCredentials(state)).toEqual(before);
});
