/** Adopts kubeadm's external etcd despite a power cut. A stand-in replaces the kubelet. */
import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { etcdArchive } from '../support/etcd-archive.js';
import { needs } from '../tools/needs.js';
import type { LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { AdoptionFixture } from './layouts/adoption.js';
import { topologyFile, withoutAgent } from './layouts/agents.js';
import { kubeadmLayout, kubeadmPhase } from './layouts/kubeadm.js';
import { survivesPowerCut } from './layouts/power-cut.js';
import * as scenario from './layouts/scenario.js';

if (needs('kubeadm', 'etcd 3.6.18')) await hostSuite(withoutAgent, adoptKubeadm);

function adoptKubeadm(lab: Lab): void {
  const [first, second, third] = lab.hosts as [LabHost, LabHost, LabHost];
  const adoption = new AdoptionFixture(lab);

  scenario.startsCluster(adoption, kubeadmLayout);
  scenario.installsAgents(adoption, { caKeyOnHost: 1, sharedCa: 3, stackedControlPlane: 0 });

  test('adoption is refused, naming kube-apiserver, if an etcd host also runs the Kubernetes control plane', async () => {
    await kubeadmPhase(second, 'control-plane', 'apiserver');
    const { stderr } = await adoption.expect(6, ...adoption.adopt('take', '--yes'));
    expect(stderr).toContain('kube-apiserver');
    await second.must('rm', '/etc/kubernetes/manifests/kube-apiserver.yaml');
    await scenario.expectNotTakenOver(adoption);
  });

  test('adoption is refused on hosts without an etcd binary, and the error suggests the etcd install command', async () => {
    const { stderr } = await adoption.expect(6, ...adoption.adopt('take', '--yes'));
    expect(stderr).toContain('etcd install');
    const { file, sha256 } = etcdArchive(adoption.operator.dir, '3.6.18');
    adoption.edit('cluster.yaml', (topology) =>
      topology.setIn(['etcd', 'install'], { from: 'file', file, sha256 }),
    );
    await adoption.expect(0, 'apply', '-f', topologyFile, '--no-converge');
  });

  scenario.adoptsAndRevertsOneNode(adoption, second);
  survivesPowerCut(adoption, third);
  scenario.adoptsAllAndFinishes(adoption);
  scenario.repairsWipedMember(adoption, second);

  test("after adoption, kubeadm's one-year certificates are replaced with newly issued ones, and the metrics port stays open", async () => {
    expect(await adoption.hardeningLeft()).toEqual([
      'caKeyOnHost',
      'pki.adopted.keepCertificates',
      'pki.adopted.trustPeerCa',
    ]);
    await adoption.harden('pki.adopted');
    await scenario.deleteCaKeys(adoption, '/etc/kubernetes/pki/etcd/ca.key');
    expect(await first.must('ss', '-Hltn', 'sport = 2381')).toContain('127.0.0.1:2381');
    for (const host of lab.hosts)
      expect(existsSync(host.path('/etc/kubernetes/manifests/etcd.yaml'))).toBe(false);
  });
}
