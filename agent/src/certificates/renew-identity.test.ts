import { crossCertify, renewAuthority } from '@etcd-agent/pki';
import { systemClock } from '@etcd-agent/platform';
import { expect, test } from 'vitest';
import type { StoredIdentity } from '../host/state/store.js';
import { renewIdentity } from './renew-identity.js';
import { newIdentity, otherCa, serverLeaf, testCa, testIdentity } from './testing/test-pki.js';

const { key } = testIdentity;

async function renew({ certificate, agentCa }: StoredIdentity, now = systemClock.now()) {
  const saved: StoredIdentity[] = [];
  const host = {
    clock: { now: () => now },
    store: { saveIdentity: async (each: StoredIdentity) => saved.push(each) },
  };
  const outcome = await renewIdentity(host as never, testIdentity, { certificate, agentCa }).catch(
    (error) => error,
  );
  return { outcome, saved };
}

test('a renewal is stored if the CA was renewed, even after the old CA has expired', async () => {
  const now = new Date(Date.now() + 48 * 3_600_000);
  const next = await newIdentity({ key, now, authority: await renewAuthority(testCa, '24h', now) });
  expect((await renew(next, now)).saved).toEqual([{ ...next, tokenId: testIdentity.tokenId }]);
});

test('a new CA is accepted if the current CA has cross-signed it', async () => {
  const next = await newIdentity({ key, authority: otherCa });
  const certificate = next.certificate + (await crossCertify(testCa, otherCa.certificate, new Date()));
  expect((await renew({ ...next, certificate })).saved).toMatchObject([{ agentCa: otherCa.certificate }]);
});

test('a valid certificate does not make the agent trust an unrelated CA', async () => {
  expect((await renew({ ...testIdentity, agentCa: otherCa.certificate })).saved).toEqual([]);
});

test.each<[string, Parameters<typeof newIdentity>[0]]>([
  ['an unknown CA', { authority: otherCa }],
  ['another key', { key: serverLeaf.key }],
  ['another node', { uris: ['etcd-agent://c/agent/etcd1'] }],
  ['another cluster', { uris: ['etcd-agent://d/agent/etcd0'] }],
  ['another role', { uris: ['etcd-agent://c/coordinator/etcd0'] }],
  ['no server usage', { usages: ['signing', 'client auth'] }],
])('a certificate with %s does not replace the identity', async (_, change) => {
  expect(await renew(await newIdentity({ key, ...change }))).toMatchObject({
    outcome: { kind: 'refused' },
    saved: [],
  });
});
