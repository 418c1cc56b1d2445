/** Tests whom the agent accepts as its coordinator. Each refused attempt differs from the valid one in one respect. */
import { randomBytes, randomUUID, X509Certificate } from 'node:crypto';
import {
  type Authority,
  certificateSha256,
  createAuthority,
  createCsr,
  generateKey,
  issueCertificate,
  readCertificateRequest,
} from '@etcd-agent/pki';
import { type LinkChannel, silentLogger } from '@etcd-agent/platform';
import { coordinatorProof, enrolmentKey, type JoinToken, tlsExporterBytes } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import type { AgentHost } from '../host/agent-host.js';
import { Mutex } from '../host/mutex.js';
import { serveEnrolment } from './enrolment.js';

const keyRequest = { algo: 'ecdsa', size: 256 } as const;
const subject = { CN: 'test', names: [] };
const now = new Date('2026-03-01T12:00:00Z');
const caRequest = { subject: { CN: 'ca', names: [] }, key: keyRequest, expiry: '24h', now };
const authority = await createAuthority(caRequest);
const otherAuthority = await createAuthority(caRequest);
const token: JoinToken = {
  id: randomUUID(),
  cluster: 'prod',
  node: 'etcd0',
  agentCaSha256: certificateSha256(authority.certificate),
  secret: randomBytes(16).toString('base64url'),
  expiresAt: '2026-03-01T13:00:00Z',
};

interface Attempt {
  readonly uri: string;
  readonly issuer: Authority;
  readonly agentCa: string;
  readonly secret: string;
  readonly at: Date;
}

const valid: Attempt = {
  uri: 'etcd-agent://prod/coordinator/main',
  issuer: authority,
  agentCa: authority.certificate,
  secret: token.secret,
  at: now,
};

test("the cluster's coordinator receives a certificate request if it has the join token", async () => {
  expect(await prove(valid)).toEqual({
    response: expect.stringContaining('CERTIFICATE REQUEST'),
    refusals: [],
  });
});

test.each<[string, Partial<Attempt>, string]>([
  ["an agent's certificate", { uri: 'etcd-agent://prod/agent/etcd1' }, 'not the coordinator of prod'],
  [
    "another cluster's certificate",
    { uri: 'etcd-agent://test/coordinator/main' },
    'not the coordinator of prod',
  ],
  ['a certificate from another CA', { issuer: otherAuthority }, 'not usable'],
  ['its own CA', { issuer: otherAuthority, agentCa: otherAuthority.certificate }, 'pinned in the token'],
  ['a wrong secret', { secret: randomBytes(16).toString('base64url') }, 'could not prove'],
  ['an expired token', { at: new Date(token.expiresAt) }, 'token expired'],
])('the agent refuses to be enrolled by a caller with %s', async (_what, change, reason) => {
  expect(await prove({ ...valid, ...change })).toEqual({
    response: expect.stringContaining('the agent refused the enrolment'),
    refusals: [expect.stringContaining(reason)],
  });
});

/** Sends `enrolment.prove`, and returns the response and the reasons that the agent would log. */
async function prove(attempt: Attempt): Promise<{ response: string; refusals: string[] }> {
  const exporter = randomBytes(tlsExporterBytes);
  const proof = coordinatorProof(enrolmentKey(attempt.secret, exporter), token, token.agentCaSha256);
  const params = { cluster: 'prod', node: 'etcd0', tokenId: token.id, agentCa: attempt.agentCa, proof };
  const request = JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'enrolment.prove', params });
  const peerCertificate = await certificateOf(attempt);
  const refusals: string[] = [];
  const response = await new Promise<string>((resolve) => {
    const channel: Partial<LinkChannel> = {
      peerCertificate,
      exportKey: () => exporter,
      onFrame: (listener) => listener(request),
      send: resolve,
      onClose() {},
      close() {},
    };
    serveEnrolment(newHost(attempt.at), channel as LinkChannel, new Mutex(), {
      onEnrolled() {},
      onRefused: (_address, why) => refusals.push(why),
    });
  });
  return { response, refusals };
}

async function certificateOf({ issuer, uri }: Attempt): Promise<Buffer> {
  const { publicKey } = await readCertificateRequest(
    await createCsr({ key: await generateKey(keyRequest), subject }),
  );
  const pem = await issueCertificate({
    authority: issuer,
    publicKey,
    subject,
    hosts: [],
    uris: [uri],
    usages: ['signing', 'client auth'],
    expiry: '24h',
    now,
  });
  return new X509Certificate(pem).raw;
}

function newHost(at: Date): AgentHost {
  const nothing = async () => undefined;
  return {
    log: silentLogger,
    clock: { now: () => at, sleep: nothing },
    heal: { read: async () => ({}), journal: nothing },
    store: {
      joinToken: async () => token,
      identity: nothing,
      spec: nothing,
      trial: nothing,
      pendingEnrolment: nothing,
      savePendingEnrolment: nothing,
    },
  } as unknown as AgentHost;
}
