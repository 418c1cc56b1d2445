import { describe, expect, it, test } from 'vitest';
import { Failure } from '../../../../base/failure.js';
import type { Topology } from '../../../../store/topology/read.js';
import type { LiveClusterFacts } from './apply-facts.js';
import {
  clientCertificateWarnings,
  guardClientTrust,
  planPkiHardening,
  refuseAddedPkiSettings,
} from './plan-hardening.js';

type Adopted = Topology['pki']['adopted'];
const all = { keepCertificates: true, trustClientCa: true, trustPeerCa: true };
const nodes = ['a', 'b', 'c'];

function plan(before: Adopted, after: Adopted, { changesNodes = false, silent = [] as unknown[] } = {}) {
  const live = { unreachable: silent as LiveClusterFacts['unreachable'] };
  const request = { file: 'cluster.yaml', changesNodes, nodes };
  refuseAddedPkiSettings({ pki: { adopted: before } }, { pki: { adopted: after } }, request.file);
  return planPkiHardening({ pki: { adopted: before } }, { pki: { adopted: after } }, request, live);
}

const refused = expect.objectContaining({ exitCode: 6 });

describe('phasing out the certificates and CAs kept from an adopted cluster', () => {
  it('plans nothing if the settings are unchanged', () => {
    expect(plan(all, all)).toBeUndefined();
    expect(plan(undefined, { keepCertificates: false })).toBeUndefined();
  });

  it.each([
    [all, { ...all, keepCertificates: false }, true, []],
    [all, { trustClientCa: true }, true, ['peer']],
    [all, null, true, ['etcd', 'peer']],
    [{ trustClientCa: true }, undefined, false, ['etcd']],
  ])(
    'plans the certificate replacements and CA removals for a settings change from %j to %j',
    (before, after, replacesCertificates, drops) => {
      expect(plan(before, after)).toEqual({ nodes, replacesCertificates, drops });
    },
  );

  it.each([
    [all, { keepCertificates: true, trustClientCa: true }],
    [all, { keepCertificates: true, trustPeerCa: true }],
    [undefined, { keepCertificates: true }],
    [{ trustClientCa: true }, { trustPeerCa: true }],
  ])('refuses to change the settings for kept certificates and CAs from %j to %j', (before, after) => {
    expect(() => plan(before, after)).toThrow(refused);
  });

  it('is refused if the same apply changes nodes, or if an agent is unreachable', () => {
    expect(() => plan(all, undefined, { changesNodes: true })).toThrow(refused);
    const failure = new Failure({ exit: 'unreachable', what: 'b is down' });
    expect(() => plan(all, undefined, { silent: [{ nodeAddress: { name: 'b' }, failure }] })).toThrow(
      failure,
    );
  });
});

test.each([
  ['require', undefined, ['--no-cn', '192.0.2.7']],
  ['ignore', undefined, ['without a certificate', '--no-cn']],
  ['ignore', 'require', ['without a certificate']],
  [undefined, 'require', ['kube-apiserver']],
  ['require', 'ignore', ['revocation']],
] as const)(
  'changing the client certificate mode from %s to %s warns about the affected clients',
  (before, after, words) => {
    const text = clientCertificateWarnings(before, after, ['192.0.2.7']).join('\n');
    for (const word of words) expect(text).toContain(word);
    expect(text.includes('--no-cn')).toBe(after === undefined);
  },
);

test('an unchanged setting causes no warning', () => {
  expect(clientCertificateWarnings('require', 'require', ['192.0.2.7'])).toEqual([]);
});

test('a change that is known to lock an application out needs the override', () => {
  const facts = {
    before: undefined,
    after: undefined,
    rejections: [],
    isAuthEnabled: true,
    clientHosts: ['192.0.2.7'],
    issued: [],
  };
  const issued = [{ name: 'k8s', program: 'kube-apiserver' }];
  const passwords = { ...facts, after: 'require', issued } as const;
  const newCa = { ...facts, rejections: ['rejected'] };
  expect(() => guardClientTrust(passwords, false)).toThrow('denies kube-apiserver');
  expect(() => guardClientTrust(newCa, false)).toThrow('no application has been issued files');
  for (const allowed of [
    { ...passwords, isAuthEnabled: false },
    { ...newCa, issued },
    { ...newCa, clientHosts: [] },
  ])
    expect(guardClientTrust(allowed, false)).not.toEqual([]);
  for (const forced of [passwords, newCa]) expect(guardClientTrust(forced, true)).not.toEqual([]);
});
