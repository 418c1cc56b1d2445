import { X509Certificate } from 'node:crypto';
import { readCertificate, serialsOf } from '@etcd-agent/pki';
import { expect, test } from 'vitest';
import { newLeaf, otherCa, testCa, testIdentity } from '../../certificates/testing/test-pki.js';
import { authorizeMetricsClient, type MetricsAuthContext } from './monitor-access.js';

type Request = Partial<Parameters<typeof authorizeMetricsClient>[0] & MetricsAuthContext>;

const { certificate: monitor } = await newLeaf({ uris: ['etcd-agent://c/monitor/prometheus'] });
const { notBefore, notAfter } = readCertificate(monitor);

function authorize(change: Request = {}) {
  const request = {
    verified: { kind: 'yes' } as const,
    certificate: new X509Certificate(monitor).raw,
    identity: testIdentity,
    now: new Date(notAfter.getTime() - 1),
    isRevoked: async () => false,
    ...change,
  };
  return authorizeMetricsClient(request, request);
}

test('a monitor certificate from the old CA is allowed during a CA rotation', async () => {
  const identity = { ...testIdentity, agentCa: otherCa.certificate + testCa.certificate };
  expect(await authorize({ identity })).toEqual({ kind: 'allowed', notBefore, notAfter });
});

test.each<[string, Request, number]>([
  ['the agent is not enrolled', { identity: undefined }, 503],
  ['TLS verification failed', { verified: { kind: 'no', why: 'CERT_NOT_YET_VALID' } }, 401],
  ['it sends no certificate', { certificate: undefined }, 401],
  ['its CA is no longer trusted', { identity: { ...testIdentity, agentCa: otherCa.certificate } }, 401],
  ['its certificate has just expired', { now: notAfter }, 401],
  ['the agent belongs to another cluster', { identity: { ...testIdentity, cluster: 'other' } }, 403],
  ['revocations are unknown', { isRevoked: async () => undefined }, 503],
  ['its certificate is revoked', { isRevoked: async (serial) => serialsOf(monitor).includes(serial) }, 403],
])('a previously allowed monitor is refused if %s', async (_, change, status) => {
  expect(await authorize()).toMatchObject({ kind: 'allowed' });
  expect(await authorize(change)).toMatchObject({ kind: 'refused', status });
});

test.each<[string, string[]]>([
  ['the agent role', ['etcd-agent://c/agent/etcd1']],
  ['the coordinator role', ['etcd-agent://c/coordinator/admin']],
  ['no role', []],
])('a certificate with %s is refused', async (_, uris) => {
  const certificate = new X509Certificate((await newLeaf({ uris })).certificate).raw;
  expect(await authorize({ certificate })).toMatchObject({ kind: 'refused', status: 403 });
});
