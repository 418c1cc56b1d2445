/** Adopts Pigsty's cluster without its CA key, while an application logs in through the JSON gateway. */
import { expect, test } from 'vitest';
import type { Host } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { Adoption } from './layouts/adoption.js';
import { withoutAgent } from './layouts/agents.js';
import { etcdctl, mustEtcdctl } from './layouts/layout.js';
import { pigsty } from './layouts/pigsty.js';
import * as scenario from './layouts/scenario.js';

await hostSuite(withoutAgent, adoptPigsty);

function adoptPigsty(lab: Lab): void {
  const [first, , third] = lab.hosts as [Host, Host, Host];
  const adoption = new Adoption(lab);

  scenario.startsCluster(adoption, pigsty);
  scenario.installsAgents(adoption, { caKeyOnHost: 0, authenticationDisabled: 0 });
  scenario.takesAndUndoesOneNode(adoption, first);

  test('undoing the adoption of all nodes restores the hosts and removes the etcd user account created for the agents', async () => {
    await adoption.expect(0, ...adoption.adopt('take', '--yes'));
    await adoption.writer.verify();
    await adoption.expect(0, ...adoption.adopt('undo', '--yes'));
    await scenario.expectUntaken(adoption);
    expect(await mustEtcdctl(adoption.cluster.admin, 'user', 'list')).toBe('pg-meta\nroot\n');
  });

  scenario.takesAllAndFinishes(adoption);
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
