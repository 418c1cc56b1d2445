import { X509Certificate } from 'node:crypto';
/** The host at n0's address presents `host.certificate`, which passes CA verification unless it has expired. */
import { type Certificate, certificateSha256 } from '@etcd-agent/pki';
import { DialError } from '@etcd-agent/platform';
import { expect, it, vi } from 'vitest';
import { Failure } from '../../base/failure.js';
import { certificatePublicKey } from '../../operations/security/certificates/renew-local.js';
import { issueAgentCertificate, issueMonitorCertificate } from '../../store/ca/issue.js';
import { caKeyId, readAuthority } from '../../store/ca/signing-authority.js';
import { certifiedCluster } from '../../testing/certified-cluster.js';
import { failingCall } from '../../testing/fake-node.js';
import { connectToNode, type NodeConnectOptions } from './connect-node.js';
import { agentNetwork, dialNode, matchesCertificatePin } from './dial-node.js';
import * as enrolNodeModule from './enrol-node.js';
import { createJoinToken, readJoinToken, saveTokenRecord } from './join-tokens.js';
import { readNodeRecord, saveNodeRecord } from './node-records.js';

async function setUp() {
  const { state, nodes } = await certifiedCluster();
  const [{ address, identity, link }] = nodes;
  const now = new Date();
  const credentials = { ...identity, key: '' };
  const authority = await readAuthority(state, 'agent', now);
  const host = { certificate: identity.certificate, hello: link.hello, isExpired: false };
  vi.spyOn(agentNetwork, 'rpcClient').mockReturnValue({ call: async () => host.hello } as never);
  vi.spyOn(agentNetwork, 'dialLink').mockImplementation(async ({ trust }) => {
    if (trust.kind === 'ca') {
      const why =
        host.isExpired && !trust.mayBeExpired
          ? 'expired'
          : trust.accept(new X509Certificate(host.certificate).raw);
      if (why !== undefined) throw new DialError('identity', why);
    }
    return { onClose() {}, close() {}, pongs: () => 0 } as never;
  });
  const reinstall = async () => {
    host.certificate = await issueAgentCertificate(
      authority,
      'c1',
      address,
      certificatePublicKey(nodes[1].identity.certificate),
      now,
    );
  };
  const enrol = vi.spyOn(enrolNodeModule, 'enrolNode').mockImplementation(() =>
    saveNodeRecord(state, {
      name: 'n0',
      certificate: host.certificate,
      certificateSha256: certificateSha256(host.certificate),
      enrolledAt: now.toISOString(),
    }),
  );
  return {
    state,
    host,
    authority,
    address,
    credentials,
    now,
    reinstall,
    enrol,
    key: certificatePublicKey(identity.certificate),
    addToken: (ttlMs: number) => createJoinToken(state, 'c1', 'n0', identity.agentCa, ttlMs),
    connect: (options: Partial<NodeConnectOptions> = {}) =>
      connectToNode(address, { state, cluster: 'c1', credentials, mayEnrol: true, ...options }),
  };
}

it('accepts a renewed certificate for the enrolled key, but not for another cluster, node or role', async () => {
  const { host, authority, address, key, now, connect } = await setUp();
  host.certificate = await issueAgentCertificate(authority, 'c1', address, key, now);
  await connect();
  for (const certificate of await Promise.all([
    issueAgentCertificate(authority, 'c2', address, key, now),
    issueAgentCertificate(authority, 'c1', { ...address, name: 'n1' }, key, now),
    issueMonitorCertificate(authority, 'c1', 'n0', key, now),
    authority.certificate,
  ])) {
    host.certificate = certificate;
    await expect(connect()).rejects.toThrow(DialError);
  }
});

it.each([{ cluster: 'c2' }, { node: 'n1' }])(
  'rejects an agent that introduces itself with %j',
  async (hello) => {
    const { host, connect } = await setUp();
    Object.assign(host.hello, hello);
    await expect(connect()).rejects.toThrow('identifies itself');
  },
);

it('accepts an expired certificate only on request, and only with a pinned key', async () => {
  const { host, connect, address, credentials } = await setUp();
  host.isExpired = true;
  await expect(connect()).rejects.toThrow('expired');
  await expect(dialNode(address, 'c1', credentials, undefined, { mayBeExpired: true })).rejects.toThrow(
    'expired',
  );
  await connect({ mayBeExpired: true });
});

it('accepts a new key only by enrolment with an unexpired token, which is then deleted', async () => {
  const { state, connect, reinstall, addToken } = await setUp();
  await reinstall();
  await expect(connect()).rejects.toThrow('most recent enrolment');
  await addToken(-1_000);
  await expect(connect()).rejects.toThrow('most recent enrolment');
  await addToken(3_600_000);
  await expect(connect({ mayEnrol: false })).rejects.toThrow('most recent enrolment');
  await connect();
  expect(await readJoinToken(state, 'n0')).toBeUndefined();
});

it('rejects a node that was never enrolled', async () => {
  const { state, connect, addToken } = await setUp();
  await state.remove('nodes', 'n0.json');
  await expect(connect()).rejects.toThrow('not enrolled');
  await addToken(-1_000);
  await expect(connect()).rejects.toThrow('expired at');
});

it('after a refused enrolment, keeps the token and accepts only the previous key', async () => {
  const { state, connect, reinstall, addToken, enrol } = await setUp();
  await addToken(3_600_000);
  enrol
    .mockImplementation(failingCall)
    .mockRejectedValueOnce(new Failure({ exit: 'identity', what: 'wrong proof' }));
  await expect(connect()).rejects.toThrow('wrong proof');
  await connect();
  await reinstall();
  await expect(connect()).rejects.toThrow('refused the enrolment');
  expect(await readJoinToken(state, 'n0')).toBeDefined();
});

it('completes an interrupted enrolment by pinning the key that the token is bound to', async () => {
  const { state, host, connect, reinstall, addToken, enrol } = await setUp();
  await addToken(-1_000);
  await reinstall();
  enrol.mockImplementation(failingCall);
  const { certificate } = host;
  await saveTokenRecord(state, {
    ...(await readJoinToken(state, 'n0'))!,
    bound: { certificate, publicKeySha256: caKeyId(certificate) },
  });
  await connect();
  expect(await readNodeRecord(state, 'n0')).toMatchObject({ certificate });
  expect(await readJoinToken(state, 'n0')).toBeUndefined();
});

it.each([
  ['cert', undefined, true],
  ['other', 'key', true],
  ['other', 'other', false],
  ['other', undefined, false],
])(
  'a pin of the certificate %s and the key %s matches: %s',
  (certificateSha256, publicKeySha256, matches) => {
    expect(
      matchesCertificatePin({ fingerprint256: 'cert', publicKeySha256: 'key' } as Certificate, {
        certificateSha256,
        publicKeySha256,
      }),
    ).toBe(matches);
  },
);

it('repeats an enrolment whose certificate never reached the agent', async () => {
  const { state, host, connect, reinstall, addToken } = await setUp();
  await addToken(-1_000);
  await reinstall();
  const { certificate } = host;
  await saveTokenRecord(state, {
    ...(await readJoinToken(state, 'n0'))!,
    bound: { certificate, publicKeySha256: caKeyId(certificate) },
  });
  vi.mocked(agentNetwork.dialLink).mockRejectedValueOnce(new DialError('tls', 'not enrolled'));
  expect((await connect()).certificate).toBe(certificate);
});

it.each(['0.6.0', '0.6.0+20270102033402.g6b39e0ec', '0.10.0'])(
  'accepts an agent of version %s',
  async (version) => {
    const { host, connect } = await setUp();
    host.hello = { ...host.hello, version };
    expect((await connect()).hello.version).toBe(version);
  },
);

it('refuses an agent before 0.6.0 with the command that upgrades it', async () => {
  const { host, connect } = await setUp();
  host.hello = { ...host.hello, version: '0.5.0+20270102033402.g6b39e0ec' };
  await expect(connect()).rejects.toMatchObject({
    parts: {
      exit: 'refused',
      what: expect.stringMatching(/^etcd-agent 0\.5\.0\S+ on n0 is too old/),
      next: expect.stringContaining('install n0 --package etcd-agent_*.deb'),
    },
  });
});
