import { readCertificate } from '@etcd-agent/pki';
import { listenLink } from '@etcd-agent/platform';
import { agentMethods, rpcLimits, serveRpc, subprotocols } from '@etcd-agent/protocol';
import { expect, onTestFinished, test } from 'vitest';
import { newLeaf, otherCa, testCa, testIdentity } from '../certificates/testing/test-pki.js';
import { openPeerLinks } from './peer-links.js';

/** Starts a server with the given identity, and returns a function that queries it as etcd1. */
async function serveAs(identity: string, authority = testCa) {
  const leaf = await newLeaf({ authority, uris: [`etcd-agent://${identity}`] });
  const handlers = { 'peer.monitoring': async () => ({ now: new Date().toISOString(), revoked: [] }) };
  const server = await listenLink({
    host: '127.0.0.1',
    port: 0,
    identity: { ...leaf, trustedCa: testCa.certificate },
    limits: rpcLimits,
    admit: () => ({
      kind: 'admit',
      subprotocol: subprotocols.link,
      serve: (channel) => serveRpc(channel, agentMethods, 'peer', handlers as never, undefined),
    }),
  });
  const links = openPeerLinks();
  onTestFinished(async () => {
    links.close();
    await server.close();
  });
  const peer = { name: 'etcd1', address: '127.0.0.1', port: server.port, clientURLs: [] };
  return (certificateSha256 = readCertificate(leaf.certificate).fingerprint256) =>
    links.monitoring({ ...peer, certificateSha256 }, testIdentity, 60_000);
}

test.each([
  ['another node', 'c/agent/etcd2'],
  ['another cluster', 'd/agent/etcd1'],
  ['another role', 'c/monitor/etcd1'],
])('a peer that presents the certificate of %s is rejected', async (_, identity) => {
  const query = await serveAs(identity);
  await expect(query()).rejects.toThrow('not etcd1');
});

test('a peer with a certificate from another CA is rejected', async () => {
  const query = await serveAs('c/agent/etcd1', otherCa);
  await expect(query()).rejects.toThrow(/certificate/);
});

test('an open connection is not reused after the peer has been enrolled again', async () => {
  const query = await serveAs('c/agent/etcd1');
  expect(await query()).toMatchObject({ revoked: [] });
  await expect(query('d'.repeat(64))).rejects.toThrow('outdated certificate');
});
