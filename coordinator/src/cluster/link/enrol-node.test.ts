/** Tests which hosts receive an agent certificate, against a fake agent on the loopback interface. */
import { randomBytes } from 'node:crypto';
import { certificateSha256, createCsr, generateKey, readCertificateRequest } from '@etcd-agent/pki';
import { type LinkChannel, listenLink } from '@etcd-agent/platform';
import {
  agentProof,
  type EnrolmentMethods,
  enrolmentKey,
  enrolmentMethods,
  type JoinToken,
  type RpcHandlers,
  rpcLimits,
  serveRpc,
  subprotocols,
  tlsExporterBytes,
  tlsExporterLabel,
} from '@etcd-agent/protocol';
import { expect, onTestFinished, test } from 'vitest';
import { createAuthorities, readLinkCredentials } from '../../store/ca/authority.js';
import { bootstrappedTestCluster } from '../../testing/fake-agents.js';
import { enrolNode } from './enrol-node.js';
import { createJoinToken, readJoinToken } from './join-tokens.js';
import { readNodeRecord } from './node-records.js';

const keyRequest = { algo: 'ecdsa', size: 256 } as const;

test('a used join token yields the same certificate for the same key, and none for another key', async () => {
  const { enrol, installed } = await pendingEnrolment();
  const key = await generateKey(keyRequest);
  await enrol(key);
  await expect(enrol(await generateKey(keyRequest))).rejects.toThrow('already used with a different key');
  await enrol(key);
  expect(installed).toEqual([expect.stringContaining('BEGIN CERTIFICATE'), installed[0]]);
});

test("a host without the join token's secret receives no certificate", async () => {
  const { enrol, installed } = await pendingEnrolment();
  const secret = randomBytes(16).toString('base64url');
  await expect(enrol(await generateKey(keyRequest), secret)).rejects.toThrow(
    'does not have the token secret',
  );
  expect(installed).toEqual([]);
});

/** Creates a join token for n0. `enrol` enrols a host with the given key, which adds its certificate to `installed`. */
async function pendingEnrolment() {
  const { state, topology, nodeAddresses } = (await bootstrappedTestCluster()).cluster;
  await createAuthorities(state, 'c1', topology.pkiSettings, new Date());
  const credentials = await readLinkCredentials(state, new Date());
  const { token } = await createJoinToken(state, 'c1', 'n0', credentials.agentCa, 3_600_000);
  const installed: string[] = [];
  const enrol = async (key: string, secret = token.secret) => {
    const handlers = fakeAgent(key, { ...token, secret }, installed);
    const serve = (channel: LinkChannel) =>
      serveRpc(channel, enrolmentMethods, 'coordinator', handlers, channel);
    const server = await listenLink({
      host: '127.0.0.1',
      port: 0,
      identity: { ...credentials, trustedCa: undefined },
      limits: rpcLimits,
      admit: () => ({ kind: 'admit', subprotocol: subprotocols.enrolment, serve }),
    });
    onTestFinished(() => server.close());
    const nodeAddress = { ...nodeAddresses[0]!, address: '127.0.0.1', agentPort: server.port };
    await enrolNode(state, nodeAddress, 'c1', credentials, (await readJoinToken(state, 'n0'))!, () => {});
    expect((await readNodeRecord(state, 'n0'))!.certificate).toBe(installed.at(-1));
  };
  return { enrol, installed };
}

function fakeAgent(
  key: string,
  token: JoinToken,
  installed: string[],
): RpcHandlers<EnrolmentMethods, LinkChannel> {
  return {
    async 'enrolment.prove'(_params, channel) {
      const request = await createCsr({ key, subject: { CN: token.node, names: [] } });
      const { publicKeySha256 } = await readCertificateRequest(request);
      const sharedKey = enrolmentKey(token.secret, channel.exportKey(tlsExporterLabel, tlsExporterBytes));
      return { request, proof: agentProof(sharedKey, token, publicKeySha256) };
    },
    async 'enrolment.install'({ certificate }) {
      installed.push(certificate);
      return { certificateSha256: certificateSha256(certificate) };
    },
  };
}
