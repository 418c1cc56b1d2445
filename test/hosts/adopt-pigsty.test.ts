import { expect, test } from 'vitest';
import { needs } from '../tools/needs.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { AdoptionFixture } from './layouts/adoption.js';
import { withoutAgent } from './layouts/agents.js';
import { etcdctl, mustEtcdctl } from './layouts/layout.js';
import { pigstyLayout } from './layouts/pigsty.js';
import * as scenario from './layouts/scenario.js';

if (needs('etcd 3.6.18')) await hostSuite(withoutAgent, adoptPigsty);

function adoptPigsty(lab: Lab): void {
  const third = lab.host('etcd2');
  const adoption = new AdoptionFixture(lab);

  scenario.startsCluster(adoption, pigstyLayout);
  scenario.installsAgents(adoption, { caKeyOnHost: 0, authenticationDisabled: 0 });

  test('undoing the adoption of all nodes restores the hosts and removes the etcd user account created for the agents', async () => {
    await adoption.expect(0, ...adoption.adopt('take', '--yes'));
    await adoption.writer.verify();
    await adoption.expect(0, ...adoption.adopt('undo', '--yes'));
    await scenario.expectNotTakenOver(adoption);
    expect(await mustEtcdctl(adoption.cluster.admin, 'user', 'list')).toBe('pg-meta\nroot\n');
  });

  scenario.adoptsAllAndFinishes(adoption);
  scenario.repairsWipedMember(adoption, third);

  test('after the application switches to a new certificate, the original CA is dropped and its client certificates are rejected', async () => {
    expect(await adoption.hardeningLeft()).toEqual([
      'etcd.clientCertificates',
      'pki.adopted.keepCertificates',
      'pki.adopted.trustClientCa',
      'pki.adopted.trustPeerCa',
    ]);
    const previous = adoption.cluster.application;
    const tls = await adoption.issue('patroni', '--no-cn');
    adoption.writer.reconfigure({ ...previous, tls });
    await adoption.harden('pki.adopted');
    await adoption.writer.verify();
    const withOldCertificate = { ...previous, tls: { ...previous.tls!, cacert: tls.cacert } };
    expect((await etcdctl(withOldCertificate, 'get', '/pg/')).code).not.toBe(0);
    expect(await adoption.hardeningLeft()).toEqual(['etcd.clientCertificates']);
  });

  test('client certificate authentication can then be enabled while the application still logs in with its password', async () => {
    await adoption.harden('etcd.clientCertificates');
    expect(await adoption.hardeningLeft()).toEqual([]);
  });
}
