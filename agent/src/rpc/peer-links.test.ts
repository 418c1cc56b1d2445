import { readCertificate } from '@etcd-agent/pki';
import { listenLink } from '@etcd-agent/platform';
import { agentMethods, rpcLimits, serveRpc, subprotocols } from '@etcd-agent/protocol';
import { expect, onTestFinished, test } from 'vitest';
import { newLeaf, otherCa, testCa, testIdentity } from '../certificates/testing/test-pki.js';
import { openPeerLinks } from './peer-links.js';

/** Starts a server with the given identity, which the links expect to be etcd1. */
async function serve(identity: string, authority: typeof testCa, handlers: object) {
  const leaf = await newLeaf({ authority, uris: [`etcd-agent://${identity}`] });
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
  const certificateSha256 = readCertificate(leaf.certificate).fingerprint256;
  return { links, server, peer: { ...peer, certificateSha256 } };
}

/** Returns a function that queries such a server. */
async function serveAs(identity: string, authority = testCa) {
  const handlers = { 'peer.monitoring': async () => ({ now: new Date().toISOString(), revoked: [] }) };
  const { links, peer } = await serve(identity, authority, handlers);
  return (certificateSha256 = peer.certificateSha256) =>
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

test('a peer is asked for its last quorum, and its shutdown is reported', async () => {
  const quorum = { ageMs: 1, serving: [], absent: ['etcd0'] };
  const handlers = { 'peer.witness': async () => ({ quorum }) };
  const { links, server, peer } = await serve('c/agent/etcd1', testCa, handlers);
  expect(await links.lastQuorum(peer, testIdentity, 60_000)).toEqual(quorum);
  const disconnected = new Promise((resolve) => links.onDisconnect(resolve));
  await server.close();
  expect(await disconnected).toBe('etcd1');
});
