import { readdirSync, writeFileSync } from 'node:fs';
import { keyMatches, readCertificate } from '@etcd-agent/pki';
import { afterEach, expect, test, vi } from 'vitest';
import { adoptedKeyOf } from '../../certificates/adopted-keys.js';
import * as existingTls from '../../certificates/existing-tls.js';
import { installCertificates } from '../../certificates/node-keys.js';
import {
  nodeCertificates,
  otherCa,
  peerLeaf,
  saveNodeKeys,
  serverLeaf,
  testCa,
} from '../../certificates/testing/test-pki.js';
import { fakeAgent, refused } from '../testing/fake-agent.js';

afterEach(() => vi.restoreAllMocks());

const member = { peerAddress: '127.0.0.1', peerPort: 2380 };
const keyOf = (ca: typeof testCa) => ({
  member,
  publicKeySha256: readCertificate(ca.certificate).publicKeySha256,
});

/** The existing etcd has `testCa` as its client CA and `otherCa` as its peer CA. Both keys are on the host. */
function agentWithExistingEtcd(problems: string[] = []) {
  const agent = fakeAgent();
  const caKeys = [otherCa, testCa].map((ca, at) => {
    const path = agent.fake.path(`ca${at}.key`);
    writeFileSync(path, ca.key);
    return { path, publicKeySha256: keyOf(ca).publicKeySha256 };
  });
  const etcd = { path: 'server.crt', chain: serverLeaf.certificate, trusted: testCa.certificate };
  const peer = { path: 'peer.crt', chain: peerLeaf.certificate, trusted: otherCa.certificate };
  vi.spyOn(existingTls, 'findExistingTls').mockResolvedValue({
    tls: { etcd, peer, caKeys, problems, warnings: [] },
    keys: { etcd: serverLeaf.key, peer: peerLeaf.key },
  });
  return agent;
}

test("before an adoption, the coordinator can read the client CA's key but not the peer CA's", async () => {
  const { call } = agentWithExistingEtcd();
  expect(keyMatches(testCa.certificate, (await call('pki.caKey', keyOf(testCa))).key)).toBe(true);
  await expect(call('pki.caKey', keyOf(otherCa))).rejects.toMatchObject(refused);
});

test.each(['a spec', 'certificates'])('no CA key can be read once the node has %s', async (what) => {
  const { host, call, spec } = agentWithExistingEtcd();
  await saveNodeKeys(host);
  await (what === 'a spec' ? host.store.saveSpec(spec) : installCertificates(host, nodeCertificates));
  await expect(call('pki.caKey', keyOf(testCa))).rejects.toThrow('only before the node is adopted');
});

test('an import stores both keys without returning them, and records the CA keys on the host', async () => {
  const { host, call } = agentWithExistingEtcd();
  expect(
    JSON.stringify([await call('pki.existing', member), await call('pki.import', member)]),
  ).not.toContain('PRIVATE KEY');
  expect(await adoptedKeyOf(host, 'etcd', serverLeaf.certificate)).toBe(serverLeaf.key);
  expect(await adoptedKeyOf(host, 'peer', peerLeaf.certificate)).toBe(peerLeaf.key);
  expect((await call('pki.caKeyFiles', {})).paths).toHaveLength(2);
});

test('no key is imported if the existing TLS files have a problem', async () => {
  const { host, call } = agentWithExistingEtcd(['the CA is unreadable']);
  await expect(call('pki.import', member)).rejects.toMatchObject(refused);
  expect(readdirSync(host.paths.keysDir)).toEqual([]);
});

test("a takeover accepts only this node's spec, and then trusts its peers", async () => {
  const taken: object[] = [];
  const { call, spec, live } = fakeAgent({ adoption: { take: async (each: object) => taken.push(each) } });
  const take = (change: object) =>
    call('adopt.take', { spec: { ...spec, ...change }, certificates: nodeCertificates });
  await expect(take({ node: 'etcd1' })).rejects.toMatchObject(refused);
  await expect(take({ cluster: { ...spec.cluster, name: 'd' } })).rejects.toMatchObject(refused);
  await take({});
  expect([taken, live.spec]).toEqual([[spec], spec]);
});

test('after an undo, the agent trusts the peers of the restored spec', async () => {
  const undo = (): Promise<void> => host.store.saveSpec(spec);
  const { host, call, spec, live } = fakeAgent({ adoption: { undo } });
  await call('adopt.undo', {});
  expect(live.spec).toEqual(spec);
});
