/** Adopts the runbook's cluster without its CA key. The application trusts only that CA until it gets new files. */
import { readFileSync } from 'node:fs';
import { readCertificate, splitCertificates } from '@etcd-agent/pki';
import { expect, test } from 'vitest';
import { pollUntil } from './lab/commands.js';
import type { LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { AdoptionFixture, adoptedTopologyFile } from './layouts/adoption.js';
import { withoutAgent } from './layouts/agents.js';
import { etcdctl } from './layouts/layout.js';
import { acceptedAsPeer } from './layouts/peer-access.js';
import { runbookLayout } from './layouts/runbook.js';
import * as scenario from './layouts/scenario.js';

await hostSuite(withoutAgent, adoptWithoutCaKey);

function adoptWithoutCaKey(lab: Lab): void {
  const [first, second, third] = lab.hosts as [LabHost, LabHost, LabHost];
  const adoption = new AdoptionFixture(lab);
  const installed = (name: string) =>
    lab.hosts.map((host) => readFileSync(host.path(`/etc/etcd/${name}`), 'utf8'));
  const shared = () => readFileSync(adoption.cluster.admin.tls!.cert, 'utf8');
  const expectKept = () => expect(installed('etcd.pem')).toEqual(lab.hosts.map(shared));

  /** Applies an edited topology that must be refused, and restores the file. */
  async function expectRefused(path: readonly (string | number)[], value: unknown): Promise<void> {
    let previous: unknown;
    adoption.edit(adoptedTopologyFile, (topology) => {
      previous = topology.getIn(path, true);
      topology.setIn(path, value);
    });
    await adoption.expect(6, 'apply', '-f', adoptedTopologyFile, '--no-converge', '--yes');
    adoption.edit(adoptedTopologyFile, (topology) =>
      previous === undefined ? topology.deleteIn(path) : topology.setIn(path, previous),
    );
  }

  scenario.startsCluster(adoption, async () => {
    const cluster = await runbookLayout(lab);
    await lab.onAll((host) => host.must('rm', '/etc/etcd/etcd-root-ca-key.pem'));
    return cluster;
  });
  scenario.installsAgents(adoption, { caKeyOnHost: 0 });
  scenario.adoptsAllAndFinishes(adoption);

  test('without the original CA key, the adopted server certificates survive renewal, bootstrap, member replacement and refused changes', async () => {
    expectKept();
    const renewal = JSON.parse((await adoption.expect(3, 'certs', 'renew', '-o', 'json')).stdout);
    expect(renewal.kept).toHaveLength(3);
    await adoption.expect(0, 'bootstrap', '--yes');
    await adoption.expect(0, 'member', 'replace', adoption.nodeOf(third), '--yes');
    await adoption.expect(6, 'certs', 'rotate-ca', '--yes');
    await expectRefused(['pki', 'adopted', 'trustClientCa'], false);
    await expectRefused(['nodes', 0, 'dns'], ['new.example.org']);
    expectKept();
  });

  test('a new client certificate works next to the previous ones, and can be revoked', async () => {
    const client = { ...adoption.cluster.application, tls: await adoption.issue('leaked') };
    expect(splitCertificates(readFileSync(client.tls.cacert, 'utf8'))).toHaveLength(2);
    expect((await etcdctl(client, 'endpoint', 'health')).code).toBe(0);
    await adoption.expect(0, 'certs', 'revoke', 'leaked', '--yes');
    expect((await etcdctl(client, '--command-timeout=3s', 'get', 'a')).code).not.toBe(0);
  });

  test('replacing the adopted certificates and CAs fails while an agent is down, and resumes after an interruption', async () => {
    const previous = adoption.cluster.application;
    const tls = await adoption.issue('application');
    adoption.writer.reconfigure({ ...previous, tls });
    adoption.edit(adoptedTopologyFile, (topology) => topology.deleteIn(['pki', 'adopted']));
    const apply = ['apply', '-f', adoptedTopologyFile, '--no-converge', '--yes'];
    await second.must('systemctl', 'stop', 'etcd-agent');
    await adoption.expect(5, ...apply);
    await second.must('systemctl', 'start', 'etcd-agent');
    await adoption.healthy();
    await adoption.expect(0, ...apply, '--dry-run');
    expectKept();

    expect(await acceptedAsPeer(lab, previous)).toEqual([true, true, true]);

    const pids = await scenario.etcdPids(adoption);
    const interrupted = adoption.operator.run(apply);
    await pollUntil('the first node drops the previous CAs', 120_000, async () =>
      installed('peer-ca.pem').some((pem) => splitCertificates(pem).length === 1)
        ? { value: true }
        : { notYet: 'not yet' },
    );
    await lab.onAll((host) => host.must('systemctl', 'stop', 'etcd-agent'));
    expect((await interrupted).code).not.toBe(0);
    await lab.onAll((host) => host.must('systemctl', 'start', 'etcd-agent'));
    await adoption.writer.verify();
    await pollUntil('apply completes', 240_000, async () => {
      const { code, stderr } = await adoption.operator.run(apply);
      return code === 0 ? { value: true } : { notYet: stderr };
    });

    for (const [at, pid] of (await scenario.etcdPids(adoption)).entries()) expect(pid).not.toBe(pids[at]);
    const keys = [shared(), ...installed('etcd.pem'), ...installed('peer.pem')];
    expect(new Set(keys.map((pem) => readCertificate(pem).publicKeySha256)).size).toBe(7);
    expect(await first.must('ls', '/var/lib/etcd-agent/keys')).not.toContain('adopted');
    expect(await acceptedAsPeer(lab, previous)).toEqual([false, false, false]);
    const withOldCertificate = { ...previous, tls: { ...previous.tls!, cacert: tls.cacert } };
    expect((await etcdctl(withOldCertificate, '--command-timeout=3s', 'get', 'a')).code).not.toBe(0);
    expect(await adoption.hardeningLeft()).toEqual(['etcd.plaintext', 'v2Api']);
  });

  test('once the original CAs are dropped, trusting the old peer CA again is refused', async () => {
    await expectRefused(['pki', 'adopted'], { trustPeerCa: true });
  });

  test('the CAs that replaced the original ones can be rotated', async () => {
    await adoption.expect(0, 'certs', 'rotate-ca', '--yes');
  });
}
