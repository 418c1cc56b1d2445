import { once } from 'node:events';
import { connect } from 'node:tls';
import {
  createAuthority,
  createCsr,
  generateKey,
  issueCertificate,
  readCertificate,
  readCertificateRequest,
} from '@etcd-agent/pki';
import { dialLink, type LinkChannel, silentLogger, systemClock } from '@etcd-agent/platform';
import {
  agentMethods,
  closeCodes,
  identityUri,
  linkPaths,
  rpcClient,
  rpcLimits,
  subprotocols,
} from '@etcd-agent/protocol';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import * as enrolment from '../certificates/enrolment.js';
import type { AgentHost, AgentSpecEntry } from '../host/agent-host.js';
import { Mutex } from '../host/mutex.js';
import type { StoredIdentity } from '../host/state/store.js';
import { type AgentListener, openListener } from './listener.js';
import { queryMembership } from './peer-links.js';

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

afterEach(() => vi.restoreAllMocks());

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

it('a peer that connected before the list of peers was loaded is disconnected if it is not listed', async () => {
  const listener = await listen();
  const link = await dial(listener.port, await enrol('etcd1'));
  listener.trustPeers([]);
  expect(await request(link)).toBe(closeCodes.unauthenticated);
});

it("a coordinator is admitted only if the cluster's CA issued its certificate", async () => {
  const { port } = await listen();
  const own = await enrol('admin', undefined, 'coordinator');
  const foreign = await enrol('admin', undefined, 'coordinator', await newAuthority('other'));
  expect(await request(await dial(port, own))).toBe('served');
  await expect(dial(port, foreign)).rejects.toThrow("not issued by this cluster's agent CA");
});

it('a peer is admitted only with the certificate that is pinned for its own name', async () => {
  const callers: object[] = [];
  const listener = await listen(callers);
  const peer = await enrol('etcd1');
  listener.trustPeers([pinOf(await enrol('etcd1')), { ...pinOf(peer), name: 'etcd2' }]);
  await expect(dial(listener.port, peer)).rejects.toThrow('outdated certificate');
  listener.trustPeers([pinOf(peer)]);
  await request(await dial(listener.port, peer));
  expect(callers).toMatchObject([
    { role: 'peer', name: 'etcd1', certificateSha256: pinOf(peer).certificateSha256 },
  ]);
});

it('the list of peers does not affect a coordinator', async () => {
  const listener = await listen();
  listener.trustPeers([]);
  const link = await dial(listener.port, await enrol('admin', undefined, 'coordinator'));
  listener.trustPeers([]);
  expect(await request(link)).toBe('served');
});

it('a monitor is not admitted', async () => {
  const { port } = await listen();
  await expect(dial(port, await enrol('prometheus', undefined, 'monitor'))).rejects.toThrow('grants no role');
});

it("after the agent's identity changes, the previous cluster and the previous CA grant no access", async () => {
  const listener = await listen();
  const coordinator = await enrol('admin', undefined, 'coordinator');
  const own = await enrol('etcd0');
  listener.showIdentity({ ...own, cluster: 'other' });
  await expect(dial(listener.port, coordinator)).rejects.toThrow('grants no role');
  listener.showIdentity({ ...own, agentCa: (await newAuthority('other')).certificate });
  await expect(dial(listener.port, coordinator)).rejects.toThrow('not issued');
});

it('a coordinator stays connected until its CA is dropped', async () => {
  const listener = await listen();
  const coordinator = await enrol('admin', undefined, 'coordinator');
  const first = await dial(listener.port, coordinator);
  const second = await dial(listener.port, coordinator);
  const own = await enrol('etcd0');
  const { certificate: next } = await newAuthority('next');
  listener.showIdentity({ ...own, agentCa: next + own.agentCa });
  expect(await request(first)).toBe('served');
  listener.showIdentity({ ...own, agentCa: next });
  expect(await request(second)).toBe(closeCodes.goingAway);
});

it('a TLS connection from before its CA was dropped cannot become a link', async () => {
  const listener = await listen();
  const { certificate: cert, key, agentCa: ca } = await enrol('admin', undefined, 'coordinator');
  const socket = connect({ host: '127.0.0.1', port: listener.port, cert, key, ca });
  await once(socket, 'secureConnect');
  listener.showIdentity({ ...(await enrol('etcd0')), agentCa: (await newAuthority('next')).certificate });
  socket.write(
    `GET ${linkPaths.link} HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n`,
  );
  expect(await socket.toArray()).toEqual([]);
});

it('an enrolment takes effect for the next connection, and is reported to the agent', async () => {
  const enrolled = { ...(await enrol('etcd0')), cluster: 'other' };
  vi.spyOn(enrolment, 'serveEnrolment').mockImplementation((_host, _channel, _mutex, { onEnrolled }) =>
    onEnrolled(enrolled),
  );
  const events: object[] = [];
  const { port } = await listen(events);
  const coordinator = await enrol('admin', undefined, 'coordinator');
  await dial(port, coordinator, 'enrolment');
  await expect(dial(port, coordinator)).rejects.toThrow('grants no role in cluster other');
  expect(events).toEqual([enrolled]);
});

it('at most four enrolments run at once', async () => {
  const { port } = await listen();
  const coordinator = await enrol('admin', undefined, 'coordinator');
  const open = () => dial(port, coordinator, 'enrolment');
  const [first] = await Promise.all([open(), open(), open(), open()]);
  await expect(open()).rejects.toThrow('too many enrolments');
  first.close(closeCodes.normal, '');
  await expect.poll(open, { timeout: 30_000 }).toBeDefined();
});

it('an agent can learn whether it is still listed, from a peer that proves its name', async () => {
  const member = await enrol('etcd1');
  const spec = {
    generation: 4,
    cluster: { clusterId: 'c'.repeat(16) },
    agents: [pinOf(member)],
    initialCluster: [{ name: 'etcd1' }, { name: 'unadopted' }],
  };
  const store = {
    spec: async (): Promise<unknown> => spec,
    retirement: async (): Promise<unknown> => undefined,
  };
  const { port } = await listen([], { store });
  const ask = (self: StoredIdentity, name = 'etcd0') =>
    queryMembership({ name, address: '127.0.0.1', port, certificateSha256: 'outdated' }, self);
  const unlisted = { kind: 'unlisted', generation: 4, clusterIds: [spec.cluster.clusterId] };
  const removed = await enrol('etcd2');
  expect(await ask(member)).toEqual({ kind: 'listed' });
  expect(await ask(await enrol('unadopted'))).toEqual({ kind: 'listed' });
  expect(await ask(await enrol('etcd1'))).toEqual(unlisted);
  expect(await ask(removed)).toEqual(unlisted);
  await expect(ask(removed, 'etcd1')).rejects.toThrow('is etcd0, not etcd1');
  const foreign = await enrol('etcd2', undefined, 'agent', await newAuthority('other'));
  await expect(ask(foreign)).rejects.toThrow('not issued');
  store.spec = async () => undefined;
  expect(await ask(removed)).toEqual({ kind: 'unknown' });
  store.retirement = async () => ({ spec });
  expect(await ask(removed)).toEqual(unlisted);
});

it('the membership endpoint gives a removed node no other access', async () => {
  const listener = await listen();
  listener.trustPeers([]);
  const link = await dial(listener.port, await enrol('etcd1'), 'membership');
  await expect(rpcClient(link, agentMethods).call('peer.view', {})).rejects.toMatchObject({
    kind: 'unknownMethod',
  });
});

it('a repeated rejection is logged once in ten minutes, and hides no other reason', async () => {
  const lines: object[] = [];
  let nowMs = 0;
  const listener = await listen([], {
    log: { warn: (line: object) => lines.push(line) },
    clock: { monotonicMs: () => nowMs },
  });
  listener.trustPeers([]);
  const removed = await enrol('etcd1');
  for (const caller of [removed, removed, await enrol('prometheus', undefined, 'monitor'), removed])
    await expect(dial(listener.port, caller)).rejects.toThrow();
  expect(lines).toHaveLength(2);
  nowMs = 600_000;
  await expect(dial(listener.port, removed)).rejects.toThrow();
  expect(lines).toHaveLength(3);
});

/** @param events receives each admitted caller and each new identity */
async function listen(events: object[] = [], parts: object = {}): Promise<AgentListener> {
  const host = {
    config: { listen: '127.0.0.1:0' },
    log: silentLogger,
    clock: systemClock,
    ...parts,
  } as AgentHost;
  const listener = await openListener(host, await enrol('etcd0'), new Mutex(), {
    serve({ channel, ...caller }) {
      events.push(caller);
      channel.onFrame(() => channel.send('served'));
    },
    onEnrolled: (identity) => events.push(identity),
  });
  onTestFinished(() => listener.close());
  return listener;
}

async function enrol(
  node: string,
  existingKey?: string,
  role: 'agent' | 'coordinator' | 'monitor' = 'agent',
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

function dial(
  port: number,
  { certificate, key, agentCa }: StoredIdentity,
  to: keyof typeof linkPaths = 'link',
): Promise<LinkChannel> {
  return dialLink({
    host: '127.0.0.1',
    port,
    path: linkPaths[to],
    subprotocol: subprotocols[to === 'enrolment' ? to : 'link'],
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
