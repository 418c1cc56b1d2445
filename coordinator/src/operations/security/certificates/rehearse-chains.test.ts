import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { EtcdErrorKind } from '@etcd-agent/etcd';
import { expect, it, onTestFinished } from 'vitest';
import { createOperatorCsr, readAdminCredentials } from '../../../store/ca/authority.js';
import { issueMemberCertificate } from '../../../store/ca/issue.js';
import { readAuthority, saveAuthority } from '../../../store/ca/signing-authority.js';
import { certifiedCluster, newTestCa } from '../../../testing/certified-cluster.js';
import { rehearseCredentialsOnMembers, rehearseOperatorCertificate } from './rehearse-chains.js';
import { replaceOperatorKey } from './renew-local.js';

it.each<[EtcdErrorKind[], boolean]>([
  [['tls'], true],
  [['tls', 'unreachable'], true],
  [['tls', 'deadline', 'deadline'], true],
  [['tls', 'tls'], false],
  [['tls', 'unreachable', 'unreachable'], false],
])('with the errors %j among three members, the credentials pass: %s', async (errors, passes) => {
  const { cluster, nodes } = await certifiedCluster();
  for (const [at, node] of nodes.entries()) node.etcdError = () => errors[at];
  const result = rehearseCredentialsOnMembers(cluster.nodeAddresses, { ca: '', cert: '', key: '' });
  expect(
    await result.then(
      () => true,
      () => false,
    ),
  ).toBe(passes);
});

it('a new operator certificate passes only if it verifies and a running member accepts it', async () => {
  const {
    cluster,
    state,
    nodes: [{ address: node }],
  } = await certifiedCluster();
  const { topology } = cluster;
  const now = new Date();
  const { ca, key } = await readAdminCredentials(state);
  const request = await createOperatorCsr(key, topology.pkiSettings);
  const cert = await issueMemberCertificate(
    await readAuthority(state, 'etcd', now),
    topology.pkiSettings,
    { node, purpose: 'etcd', request },
    now,
  );
  const server = createServer({ ca, cert, key, requestCert: true }, (_, response) => response.end());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const clientURL = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const draft = state.draft();
  const rehearse = () =>
    rehearseOperatorCertificate({ ...cluster, nodeAddresses: [{ ...node, clientURL }] }, draft);
  const rejection = (text: string) => ({ parts: { where: [expect.stringContaining(text)] } });

  await replaceOperatorKey({ state: draft, topology });
  await rehearse();
  await saveAuthority(draft, 'etcd', await newTestCa('unknown to the member'));
  await expect(rehearse()).rejects.toMatchObject(rejection('OpenSSL rejects'));
  await replaceOperatorKey({ state: draft, topology });
  await expect(rehearse()).rejects.toMatchObject(rejection('every member rejects'));
});
