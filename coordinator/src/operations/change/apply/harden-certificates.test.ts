import { splitCertificates } from '@etcd-agent/pki';
import { expect, it, vi } from 'vitest';
import { readAdoptedPki, saveAdoptedPki } from '../../../store/ca/adopted.js';
import { readAuthority, saveCaBundle } from '../../../store/ca/signing-authority.js';
import { runningCluster, topologyOf } from '../../../testing/running-cluster.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import * as issuing from '../../security/certificates/issue-node-certificates.js';
import { applyChange } from './apply-change.js';

const adoptedWith = (...settings: string[]) =>
  threeNodeTopology.replace(
    'pki: {',
    `pki: { adopted: { ${settings.map((each) => `${each}: true`).join(', ')} },`,
  );

async function adoptedCluster() {
  const cluster = await runningCluster();
  const { state, history } = cluster;
  const bundle = async (name: 'etcd' | 'peer' | 'agent') =>
    (await readAuthority(state, name, new Date())).known;
  const previous = await bundle('agent');
  for (const name of ['etcd', 'peer'] as const)
    await saveCaBundle(state, name, (await bundle(name)) + previous);
  await saveAdoptedPki(state, { previous: { etcd: [previous], peer: [previous] }, nodes: [] });
  await state.write(adoptedWith('keepCertificates', 'trustPeerCa', 'trustClientCa'), 'cluster.yaml');
  const issue: typeof issuing.issueMissingCertificates = async (_, links) => {
    const certificates = { etcdCa: await bundle('etcd'), peerCa: await bundle('peer') } as never;
    return links.map(({ nodeAddress }) => ({ nodeAddress, certificates }));
  };
  vi.spyOn(issuing, 'issueCertificatesForNodes').mockImplementation(issue);
  vi.spyOn(issuing, 'issueMissingCertificates').mockImplementation(async (...args) =>
    history.length > 0 ? issue(...args) : [],
  );
  for (const node of cluster.nodes)
    node.handlers['pki.replace'] = ({ certificates: { etcdCa, peerCa } }) => {
      history.push(
        `${node.name} trusts ${splitCertificates(etcdCa).length}+${splitCertificates(peerCa).length} CAs`,
      );
      return { problem: null };
    };
  const request = { file: 'c.yaml', remove: [], noRestart: true, canary: undefined, restartsPending: false };
  const change = applyChange(
    cluster.context,
    request,
    async () => topologyOf(adoptedWith('trustClientCa')),
    'resume',
  );
  return { cluster, change, previous };
}

it('after confirmation, every node gets new certificates before any node loses the previous peer CA', async () => {
  const { cluster, change, previous } = await adoptedCluster();
  await expect(cluster.run(change, {})).rejects.toThrow('requires confirmation');
  await cluster.run(change);
  expect(cluster.history).toEqual(
    ['2+2', '2+1'].flatMap((count) => cluster.nodes.map(({ name }) => `${name} trusts ${count} CAs`)),
  );
  expect((await readAdoptedPki(cluster.state))?.previous).toEqual({ etcd: [previous], peer: [] });
});

it('no node changes if one etcd rejects its new certificates', async () => {
  const { cluster, change } = await adoptedCluster();
  cluster.node('n2').handlers['pki.rehearse'] = () => ({ kind: 'failed', problems: ['bad chain'] });
  await expect(cluster.run(change)).rejects.toMatchObject({ parts: { where: ['n2: bad chain'] } });
  expect(cluster.history).toEqual([]);
});
