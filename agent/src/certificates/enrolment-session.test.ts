/** Tests the sequence of an enrolment, and what it leaves in the state directory. */
import { randomBytes, randomUUID, X509Certificate } from 'node:crypto';
import { certificateSha256, readCertificateRequest } from '@etcd-agent/pki';
import {
  closeCodes,
  coordinatorProof,
  encodeJoinToken,
  enrolmentKey,
  rpcLimits,
  tlsExporterBytes,
} from '@etcd-agent/protocol';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { bareHost } from '../adopt/testing/layouts.js';
import { Mutex } from '../host/mutex.js';
import { serveEnrolment } from './enrolment.js';
import { newIdentity, newLeaf, otherCa, testCa, testIdentity } from './testing/test-pki.js';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }));
afterEach(() => vi.useRealTimers());

const coordinator = await newLeaf({ uris: ['etcd-agent://c/coordinator/main'] });
const foreignIdentity = await newIdentity({ authority: otherCa });
const token = {
  id: testIdentity.tokenId,
  cluster: 'c',
  node: 'etcd0',
  agentCaSha256: certificateSha256(testCa.certificate),
  secret: randomBytes(16).toString('base64url'),
  expiresAt: '2999-01-01T00:00:00Z',
};
const refusal = { error: { message: expect.stringContaining('the agent refused the enrolment') } };

async function agentWithToken() {
  const { host, spec } = bareHost();
  await host.store.saveJoinToken(encodeJoinToken(token));
  const mutex = new Mutex();
  const connect = () => {
    const state = { closeCode: 0, delayMs: 0, identity: undefined };
    const exporter = randomBytes(tlsExporterBytes);
    const channel = {
      peerCertificate: new X509Certificate(coordinator.certificate).raw,
      exportKey: () => exporter,
      receive(_text: string) {},
      send(_text: string) {},
      onFrame(receive: (text: string) => void) {
        this.receive = receive;
      },
      onClose() {},
      close: (closeCode: number) => Object.assign(state, { closeCode }),
    };
    const sleep = async (delayMs: number) => void Object.assign(state, { delayMs });
    serveEnrolment({ ...host, clock: { ...host.clock, sleep } }, channel as never, mutex, {
      onEnrolled: (identity) => Object.assign(state, { identity }),
      onRefused() {},
    });
    const call = (method: string, params: object) =>
      new Promise<{ result: { request: string } }>((resolve) => {
        channel.send = (text) => resolve(JSON.parse(text));
        channel.receive(JSON.stringify({ jsonrpc: '2.0', id: 1, method, params }));
      });
    const proof = coordinatorProof(enrolmentKey(token.secret, exporter), token, token.agentCaSha256);
    const valid = { cluster: 'c', node: 'etcd0', tokenId: token.id, agentCa: testCa.certificate, proof };
    const prove = (change = {}) => call('enrolment.prove', { ...valid, ...change });
    return {
      state,
      prove,
      publicKey: async () => (await readCertificateRequest((await prove()).result.request)).publicKey,
      install: ({ certificate }: { certificate: string }) => call('enrolment.install', { certificate }),
    };
  };
  return { host, spec, connect };
}

test('an enrolment installs an identity with a new key, and keeps a copy of the previous one', async () => {
  const { host, connect } = await agentWithToken();
  const { key, tokenId, certificate: request } = foreignIdentity;
  await host.store.saveIdentity(foreignIdentity);
  await host.store.savePendingEnrolment({ key, tokenId, request });
  const { publicKey, install, state } = connect();
  const { certificate } = await newIdentity({ publicKey: await publicKey() });
  await install({ certificate });
  const identity = await host.store.identity();
  expect(identity).toMatchObject({ certificate, agentCa: testCa.certificate, tokenId: token.id });
  expect(identity?.key).not.toBe(key);
  expect(await host.files.list(host.paths.stateDir)).toContain(`identity.previous-${tokenId}.json`);
  vi.advanceTimersByTime(100);
  expect(state).toMatchObject({ identity, closeCode: closeCodes.normal });
});

test('concurrent attempts with one token receive the same key', async () => {
  const { connect } = await agentWithToken();
  const [first, second] = await Promise.all([connect().publicKey(), connect().publicKey()]);
  expect(second).toBe(first);
});

test('a repeated enrolment keeps the key, and only the connection that sent the proof can install', async () => {
  const { host, connect } = await agentWithToken();
  await host.store.saveIdentity(testIdentity);
  const { prove, install, state } = connect();
  await prove();
  expect(await connect().install(testIdentity)).toMatchObject(refusal);
  await install(testIdentity);
  expect(state.identity).toEqual(testIdentity);
  await connect().prove();
  expect(await install(testIdentity)).toMatchObject(refusal);
});

test.each([
  ['cluster', 'd'],
  ['node', 'etcd1'],
  ['tokenId', randomUUID()],
  ['agentCa', '-----BEGIN '],
])('a wrong %s is refused after a delay, and the connection gets no second attempt', async (field, value) => {
  const { host, connect } = await agentWithToken();
  const { prove, state } = connect();
  expect(await prove({ [field]: value })).toMatchObject(refusal);
  expect(await prove()).toMatchObject(refusal);
  vi.advanceTimersByTime(100);
  expect(state).toMatchObject({
    closeCode: closeCodes.enrolmentRefused,
    delayMs: rpcLimits.enrolmentRefusalDelayMs,
  });
  expect(await host.store.pendingEnrolment()).toBeUndefined();
});

test('a certificate for another key is not installed', async () => {
  const { host, connect } = await agentWithToken();
  const { prove, install } = connect();
  await prove();
  expect(await install(testIdentity)).toMatchObject(refusal);
  expect(await host.store.identity()).toBeUndefined();
});

test('a token alone does not take a member from its coordinator', async () => {
  const { host, spec, connect } = await agentWithToken();
  await host.store.saveIdentity(foreignIdentity);
  await host.store.saveSpec(spec);
  expect(await connect().prove()).toMatchObject({
    error: { message: expect.stringContaining('another coordinator') },
  });
});

test('an idle connection is closed', async () => {
  const { state } = (await agentWithToken()).connect();
  vi.advanceTimersByTime(rpcLimits.enrolmentMsMax);
  expect(state.closeCode).toBe(closeCodes.timeout);
});

test('a request that is out of order uses up the attempt', async () => {
  const { prove, install } = (await agentWithToken()).connect();
  await install(testIdentity);
  expect(await prove()).toMatchObject(refusal);
});

test('a second proof is refused while the first is being checked', async () => {
  const { host, connect } = await agentWithToken();
  host.store.joinToken = () => new Promise(() => {});
  const { prove } = connect();
  void prove();
  await new Promise(setImmediate);
  expect(await prove()).toMatchObject(refusal);
});
