import { expect, test } from 'vitest';
import type { LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { AdoptionFixture } from './layouts/adoption.js';
import { withoutAgent } from './layouts/agents.js';
import { kubesprayLayout } from './layouts/kubespray.js';
import { endpointsHealthy, mustEtcdctl } from './layouts/layout.js';
import { survivesPowerCut } from './layouts/power-cut.js';
import * as scenario from './layouts/scenario.js';
import { WriterProcess } from './layouts/writer.js';

await hostSuite(withoutAgent, adoptKubespray);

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
