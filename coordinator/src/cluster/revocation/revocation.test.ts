import { generateKey, serialsOf } from '@etcd-agent/pki';
import type { Revocations } from '@etcd-agent/protocol';
import { beforeEach, expect, it } from 'vitest';
import { createAuthorities, createOperatorCsr } from '../../store/ca/authority.js';
import { issueOperatorCertificate } from '../../store/ca/issue.js';
import {
  addRevocations,
  assertNotRevoked,
  readLedger,
  recordCertificates,
} from '../../store/ca/ledger/ledger.js';
import { readAuthority } from '../../store/ca/signing-authority.js';
import type { StateDir } from '../../store/state/state-dir.js';
import { bootstrappedTestCluster, fakeLink } from '../../testing/fake-agents.js';
import type { Cluster } from '../record/open-cluster.js';
import { revokePreviousHostCertificates } from './node-ledger.js';
import { syncRevocations } from './revocation.js';

const key = { algo: 'ecdsa', size: 256 } as const;
let cluster: Cluster;
let state: StateDir;
let sent: unknown[];

beforeEach(async () => {
  ({ cluster } = await bootstrappedTestCluster());
  ({ state } = cluster);
  const settings = cluster.topology.pkiSettings;
  await createAuthorities(
    state,
    'c1',
    { ...settings, ca: { ...settings.ca, key }, leaf: { ...settings.leaf, key } },
    new Date(),
  );
  sent = [];
});

function receive(serials: unknown) {
  sent.push(serials);
  return {};
}

const agentWith = (lists: Revocations | null, index = 0) =>
  fakeLink(cluster.nodeAddresses[index]!, {
    'pki.revocations': () => ({ lists }),
    'pki.revoke': ({ etcd }) => receive(etcd),
  });

async function recordedFor(...nodes: string[]): Promise<string> {
  const { pkiSettings } = cluster.topology;
  const request = await createOperatorCsr(await generateKey(key), pkiSettings);
  const now = new Date();
  const pem = await issueOperatorCertificate(
    await readAuthority(state, 'etcd', now),
    pkiSettings,
    { name: 'agent', request },
    now,
  );
  for (const node of nodes) await recordCertificates(state, { node }, [{ list: 'etcd', pem }]);
  return pem;
}

it('merges the revoked serial numbers known to the coordinator and the agents, and sends them to all agents', async () => {
  await addRevocations(state, { etcd: ['01'] });
  expect(await syncRevocations(state, [agentWith({ etcd: ['02'], peer: [] }), agentWith(null, 1)])).toEqual(
    [],
  );
  expect(sent).toEqual([
    ['01', '02'],
    ['01', '02'],
  ]);
});

it('sends empty revocation lists only to a member that is about to start and has none', async () => {
  await syncRevocations(state, [agentWith(null)]);
  await syncRevocations(state, [agentWith({ etcd: [], peer: [] })], ['n0']);
  expect(sent).toEqual([]);
  await syncRevocations(state, [agentWith(null), agentWith(null, 1)], ['n0']);
  expect(sent).toEqual([[]]);
});

it('without a usable CA key, revocations still reach the agents', async () => {
  for (const file of ['etcd-root-ca-key.pem', 'peer-ca-key.pem'])
    await state.writeJson({ program: ['false'] }, 'ca', file);
  await addRevocations(state, { etcd: ['01'] });
  expect(await syncRevocations(state, [agentWith(null)])).toEqual([]);
  expect(sent).toEqual([['01']]);
});

it('revokes the leftover certificates of a removed node, except those shared with another node or the operator', async () => {
  const own = await recordedFor('gone');
  await recordedFor('gone', 'n1');
  await recordCertificates(state, { node: 'gone' }, [
    { list: 'etcd', pem: (await state.text('admin', 'etcd-client.pem'))! },
  ]);
  await syncRevocations(state, [agentWith(null)]);
  expect(sent).toEqual([serialsOf(own)]);
  await expect(assertNotRevoked(state, 'etcd', own, 'gone')).rejects.toMatchObject({
    parts: { exit: 'refused' },
  });
});

it('after a host is reinstalled, revokes its previous certificates but not its current one', async () => {
  const previous = await recordedFor('n0');
  const pem = await recordedFor('n0');
  await recordedFor('n1');
  const certificates = { etcd: pem, peer: pem, etcdCa: pem, peerCa: pem };
  await revokePreviousHostCertificates(state, [
    fakeLink(cluster.nodeAddresses[0]!, { 'pki.installed': () => ({ certificates }) }),
  ]);
  expect((await readLedger(state)).revoked.etcd).toEqual(serialsOf(previous));
});
