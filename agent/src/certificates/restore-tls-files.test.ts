import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { certificatePem } from '@etcd-agent/pki';
import { expect, test } from 'vitest';
import { bareHost } from '../adopt/testing/layouts.js';
import { checkEtcdFiles, restoreTlsFiles } from './restore-tls-files.js';
import { otherCa, peerLeaf, serverLeaf, testCa, testIdentity } from './testing/test-pki.js';

type Contents = Record<string, string | undefined>;

const ca = 'agent/certificates/peer-ca.pem';
const certificate = 'agent/certificates/peer.pem';
const key = 'agent/keys/peer-key.pem';
const adopted = 'agent/keys/adopted-peer.pem';
const copies = {
  'agent/certificates/etcd-root-ca.pem': testCa.certificate,
  'agent/certificates/etcd.pem': serverLeaf.certificate,
  'agent/keys/etcd-key.pem': serverLeaf.key,
  [ca]: testCa.certificate,
  [certificate]: peerLeaf.certificate,
  [key]: peerLeaf.key,
};
const installed = (copy: string) => copy.replace(/agent\/\w+/, 'etc/etcd');
const inBoth = (copy: string, text: string) => ({ [copy]: text, [installed(copy)]: text });
const intact: Contents = Object.assign(
  {},
  ...Object.entries(copies).map(([copy, text]) => inBoth(copy, text)),
);

function hostWith(change: Contents) {
  const entries = Object.entries({ ...intact, ...change });
  return bareHost(Object.fromEntries(entries.flatMap(([name, text]) => (text ? [[name, text]] : []))));
}

function withBadSignature(pem: string): string {
  const { raw } = new X509Certificate(pem);
  raw[raw.length - 1]! ^= 1;
  return certificatePem(raw);
}

test.each<[string, Contents, Contents]>([
  ["etcd's CA was replaced", { [installed(ca)]: otherCa.certificate }, {}],
  ['the copy of a key is damaged', { 'agent/keys/etcd-key.pem': 'damaged' }, {}],
  ['the copy of a CA has a bad signature', { [ca]: withBadSignature(testCa.certificate) }, {}],
  [
    'the copy of a certificate has a bad signature',
    { [certificate]: withBadSignature(peerLeaf.certificate) },
    {},
  ],
  [
    'an imported key is damaged',
    { [adopted]: 'damaged', [key]: testIdentity.key },
    { [adopted]: peerLeaf.certificate + peerLeaf.key, [key]: testIdentity.key },
  ],
  [
    'etcd already works with an unverifiable chain',
    inBoth(ca, otherCa.certificate),
    inBoth(ca, otherCa.certificate),
  ],
])('the TLS files are restored from the intact side if %s', async (_, change, kept) => {
  const { fake, host, spec } = hostWith(change);
  expect(await checkEtcdFiles(host, spec)).toMatchObject({ kind: 'damaged' });
  expect(await restoreTlsFiles(host)).toBe(true);
  for (const [name, text] of Object.entries({ ...intact, ...kept }))
    expect(readFileSync(fake.path(name), 'utf8'), name).toBe(text);
});

test.each<[string, Contents]>([
  ['both versions of a CA are damaged', inBoth(ca, 'damaged')],
  ['both versions of a key are damaged', inBoth('agent/keys/etcd-key.pem', 'damaged')],
  ['both versions of a certificate belong to another key', inBoth(certificate, serverLeaf.certificate)],
  ['a new key awaits its certificate', { [key]: testIdentity.key }],
  ["the agent has no copy, so etcd's file may be foreign", { [certificate]: undefined }],
])('no TLS file is changed if %s', async (_, change) => {
  const { fake, host, spec } = hostWith(change);
  fake.changesLeft = 0;
  expect(await checkEtcdFiles(host, spec)).toMatchObject({ kind: 'lost' });
  expect(await restoreTlsFiles(host)).toBe(false);
});
