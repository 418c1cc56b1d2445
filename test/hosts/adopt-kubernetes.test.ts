/** Adopts Kubespray's cluster or kubeadm's external etcd despite a power cut. A stand-in replaces the kubelet. */

import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { etcdArchive } from '../support/etcd-archive.js';
import { rotatingVariant } from '../support/rotation.js';
import { needs } from '../tools/needs.js';
import type { LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { AdoptionFixture } from './layouts/adoption.js';
import { topologyFile, withoutAgent } from './layouts/agents.js';
import { kubeadmLayout, kubeadmPhase } from './layouts/kubeadm.js';
import { kubesprayLayout } from './layouts/kubespray.js';
import { endpointsHealthy, mustEtcdctl } from './layouts/layout.js';
import { survivesPowerCut } from './layouts/power-cut.js';
import * as scenario from './layouts/scenario.js';
import { WriterProcess } from './layouts/writer.js';

// The Debian release alternates, so each layout runs twice in a row.
const layout = rotatingVariant(['kubespray', 'kubespray', 'kubeadm', 'kubeadm']);
if (layout === 'kubespray') await hostSuite(withoutAgent, adoptKubespray);
else if (needs('kubeadm', 'etcd 3.6.18')) await hostSuite(withoutAgent, adoptKubeadm);

function adoptKubespray(lab: Lab): void {
  const [first, second, third] = lab.hosts as [LabHost, LabHost, LabHost];
  const adoption = new AdoptionFixture(lab);

  scenario.startsCluster(adoption, kubesprayLayout);
  scenario.installsAgents(adoption, { caKeyOnHost: 3, runsAsRoot: 3, sharedCa: 3 });
  scenario.adoptsAndRevertsOneNode(adoption, first);
  survivesPowerCut(adoption, second);

  test('an adopted node comes back healthy after a reboot while the other nodes are not yet adopted', async () => {
    await second.shutDown();
    await second.boot();
    await endpointsHealthy(lab, adoption.cluster.admin);
    await scenario.expectManaged(second);
  });

  scenario.adoptsAllAndFinishes(adoption);
  scenario.repairsWipedMember(adoption, third);

  test("a setting change and a certificate renewal work with Kubespray's certificate setup", async () => {
    await adoption.apply((topology) => topology.setIn(['etcd', 'snapshotCount'], 5_000));
    expect(await first.must('cat', '/etc/etcd/etcd.conf')).toMatch(/^ETCD_SNAPSHOT_COUNT="?5000/m);
    await adoption.expect(0, 'certs', 'renew');
  });

  test('after a snapshot restore of the adopted cluster, the application reads the restored data with its existing certificate', async () => {
    const { application } = adoption.cluster;
    await mustEtcdctl(application, 'put', 'restored', 'before');
    await adoption.expect(0, 'snapshot', 'save', 'backup.db');
    await mustEtcdctl(application, 'put', 'restored', 'after');
    await adoption.writer.close();
    const name = /^name: (.*)$/m.exec((await adoption.expect(0, 'topology')).stdout)![1]!;
    await adoption.expect(0, 'restore', 'backup.db', '--yes', '--confirm', name);
    expect(await mustEtcdctl(application, 'get', '--print-value-only', 'restored')).toBe('before\n');
    adoption.writer = new WriterProcess(application, '/restored/');
  });

  test("Kubespray's certificates are replaced first, and its CA stops being trusted for peers in a separate step", async () => {
    await adoption.harden('pki.adopted.keepCertificates');
    expect(await adoption.hardeningLeft()).toEqual(['caKeyOnHost', 'pki.adopted.trustPeerCa', 'v2Api']);
    await adoption.harden('pki.adopted');
    await scenario.deleteCaKeys(adoption, '/etc/ssl/etcd/ssl/ca-key.pem', ['v2Api']);
  });
}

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
    await adoption.expect(0, 'apply', '-f', topologyFile);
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
