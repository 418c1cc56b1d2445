import { expect, test } from 'vitest';
import { checkCipherSuites, checkLeaseRevocation } from './check-etcd.js';
import type { PreflightReport } from './findings.js';

const report = (version: string) =>
  ({
    nodeAddress: { name: 'etcd0' },
    facts: { etcd: { kind: 'found', version } },
  }) as unknown as PreflightReport;

test.each([
  ['3.3.25', '3.4.31'],
  ['3.4.30', '3.4.31'],
  ['3.5.12', '3.5.13'],
])('etcd %s gets a warning about leases that names %s, except on a single node', (version, fixed) => {
  expect(checkLeaseRevocation(report(version), 3)).toMatchObject([
    { check: 'etcd-leases', result: 'warn', next: expect.stringContaining(fixed) },
  ]);
  expect(checkLeaseRevocation(report(version), 1)).toEqual([]);
});

test.each(['3.4.31', '3.5.13', '3.6.0'])('etcd %s gets no warning about leases', (version) => {
  expect(checkLeaseRevocation(report(version), 3)).toEqual([]);
});

test.each([
  ['3.4.23', 'rsa', {}, 1],
  ['3.5.16', 'rsa', {}, 1],
  ['3.5.19', 'rsa', {}, 0],
  ['3.4.36', 'rsa', {}, 0],
  ['3.4.23', 'ecdsa', {}, 0],
  ['3.4.23', 'rsa', { ETCD_CIPHER_SUITES: 'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256' }, 0],
])('etcd %s with %s keys and the options %j has %d warnings about 3DES', (version, algo, options, count) => {
  const topology = { etcd: { options }, pkiSettings: { leaf: { key: { algo } } } };
  expect(checkCipherSuites(report(version), topology as never)).toHaveLength(count);
});
