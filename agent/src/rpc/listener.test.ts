import {
  createAuthority,
  createCsr,
  generateKey,
  issueCertificate,
  readCertificate,
  readCertificateRequest,
} from '@etcd-agent/pki';
import { dialLink, type LinkChannel, silentLogger, systemClock } from '@etcd-agent/platform';
import { closeCodes, identityUri, linkPaths, rpcLimits, subprotocols } from '@etcd-agent/protocol';
import { expect, it, onTestFinished } from 'vitest';
import type { AgentHost, AgentSpecEntry } from '../host/agent-host.js';
import { Mutex } from '../host/mutex.js';
import type { StoredIdentity } from '../host/state/store.js';
import { type AgentListener, openListener } from './listener.js';

const keyRequest = { algo: 'ecdsa', size: 256 } as const;
const now = new Date();
const newAuthority = (CN: string) =>
  createAuthority({
    subject: { CN, names: [] },
    key: keyRequest,
    expiry: '24h',
    now,
  });
const authority = await newAuthority('ca');

it.each([
  ['is enrolled again', closeCodes.unauthenticated, async () => [pinOf(await enrol('etcd1'))]],
  ['leaves the cluster', closeCodes.unauthenticated, async () => []],
  ['renews its certificate', 'served', async (key: string) => [pinOf(await enrol('etcd1', key))]],
])('if a peer %s, a request on its open connection has the outcome %s', async (_what, outcome, newPins) => {
  const listener = await listen();
  const peer = await enrol('etcd1');
  const bystander = await enrol('etcd2');
  listener.trustPeers([pinOf(peer), pinOf(bystander)]);
  const peerLink = await dial(listener.port, peer);
  const bystanderLink = await dial(listener.port, bystander);

  listener.trustPeers([...(await newPins(peer.key)), pinOf(bystander)]);

  expect(await request(peerLink)).toBe(outcome);
  expect(await request(bystanderLink)).toBe('served');
});

it("a coordinator is admitted only if the cluster's CA issued its certificate", async () => {
  const { port } = await listen();
  const own = await enrol('admin', undefined, 'coordinator');
  const foreign = await enrol('admin', undefined, 'coordinator', await newAuthority('other'));
  expect(await request(await dial(port, own))).toBe('served');
  await expect(dial(port, foreign)).rejects.toThrow("not issued by this cluster's agent CA");
});

async function listen(): Promise<AgentListener> {
  const host = { config: { listen: '127.0.0.1:0' }, log: silentLogger, clock: systemClock } as AgentHost;
  const listener = await openListener(host, await enrol('etcd0'), new Mutex(), {
    serve: ({ channel }) => channel.onFrame(() => channel.send('served')),
    onEnrolled: () => {},
  });
  onTestFinished(() => listener.close());
  return listener;
}

async function enrol(
  node: string,
  existingKey?: string,
  role: 'agent' | 'coordinator' = 'agent',
  issuer = authority,
): Promise<StoredIdentity> {
  const key = existingKey ?? (await generateKey(keyRequest));
  const subject = { CN: node, names: [] };
  const certificate = await issueCertificate({
    authority: issuer,
    publicKey: (await readCertificateRequest(await createCsr({ key, subject }))).publicKey,
    subject,
    hosts: ['127.0.0.1'],
    uris: [identityUri({ cluster: 'test', role, name: node })],
    usages: ['signing', 'server auth', 'client auth'],
    expiry: '24h',
    now,
  });
  return { cluster: 'test', node, certificate, key, agentCa: authority.certificate } as StoredIdentity;
}

function pinOf({ node, certificate }: StoredIdentity): AgentSpecEntry {
  const { fingerprint256, publicKeySha256 } = readCertificate(certificate);
  return { name: node, certificateSha256: fingerprint256, publicKeySha256 } as AgentSpecEntry;
}

function dial(port: number, { certificate, key, agentCa }: StoredIdentity): Promise<LinkChannel> {
  return dialLink({
    host: '127.0.0.1',
    port,
    path: linkPaths.link,
    subprotocol: subprotocols.link,
    certificate,
    key,
    trust: { kind: 'ca', ca: agentCa, accept: () => undefined },
    limits: rpcLimits,
  });
}

/** Resolves to the response, or to the close code. */
function request(channel: LinkChannel): Promise<string | number> {
  return new Promise((resolve) => {
    channel.onFrame(resolve);
    channel.onClose(resolve);
    channel.send('request');
  });
}
