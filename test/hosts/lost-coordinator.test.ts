/** Replays docs/guides/lost-coordinator.md for expired certificates and no state export. The tests run in order. */

import { X509Certificate } from 'node:crypto';
import { copyFileSync, readFileSync } from 'node:fs';
import { issueCertificate, readCertificate, renewAuthority } from '@etcd-agent/pki';
import { expect, test } from 'vitest';
import { etcdArchive } from '../support/etcd-archive.js';
import { etcdBinaries } from '../support/etcd-binaries.js';
import { ManualPage } from '../support/manual/page.js';
import { pollUntil, pollUntilMatches, waitMsMax } from './lab/commands.js';
import { agentFromPackage, type HostSoftware, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { slowThreshold } from './lab/operator.js';
import { runDir } from './lab/paths.js';
import { prepareOperatorHost, replayShellBlock } from './lab/replay.js';
import { mainPid, unitProperty, waitForState } from './lab/services.js';

const guide = 'docs/guides/lost-coordinator.md';
const page = new ManualPage(guide);
const agentDir = '/var/lib/etcd-agent';
const version = '3.5.30';

/** The operator's host runs this machine's openssl, which crashes with the libraries of Debian 13. */
const operatorHost: HostSoftware = { layers: ['agent', 'coordinator'], checkout: 'no', release: 'bookworm' };

await hostSuite(() => {}, reissueAndAdopt, {
  equip: (name) => (name === 'etcd0' ? operatorHost : agentFromPackage),
});

function reissueAndAdopt(lab: Lab): void {
  const [first, second] = lab.hosts as [LabHost, LabHost, LabHost];
  const adoption = page
    .steps('without-an-export')
    .flatMap(({ commands }) => commands)
    .filter((line) => !line.startsWith('etcdctl '))
    .map((line) => line.replaceAll('HOST', second.address).replace('CLUSTER', 'production'));
  const afterInspect = adoption.findIndex((line) => line.includes('adopt inspect')) + 1;
  const reissue = page.step('bash reissue.sh').text;
  const apply = page.step('apply -f cluster.adopted.yaml').text;
  const issueClient = page.step('certs client NAME').text;
  const reissueAll = reissue.replace(/HOST(\d)/g, (_, number) => lab.hosts[number - 1]!.address);
  const typed = (...block: string[]) => replayShellBlock(first, `${block.join('\n')}\n`);
  const operator = 'eval "$(coordinator env)"';
  const credentials = adoption.find((line) => line.startsWith('export '))!;
  const installAt = adoption.findIndex((line) => line.includes(' install '));
  let members: string;

  test('all certificates and CAs of a cluster with authentication expire, and its state directory is deleted', async () => {
    await prepareOperatorHost(lab, first);
    // Only the operator's host has these tools.
    copyFileSync(etcdBinaries(version).etcdctl, first.path('/root/etcdctl'));
    copyFileSync('/usr/bin/openssl', first.path('/usr/bin/openssl'));
    first.write('/usr/lib/ssl/openssl.cnf', readFileSync('/etc/ssl/openssl.cnf', 'utf8'));
    first.write('/root/reissue.sh', page.step('openssl req').text);
    const { file, sha256 } = etcdArchive(runDir, version);
    copyFileSync(file, first.path('/root/etcd.tar.gz'));
    const nodes = lab.hosts.map(({ name, address }) => ({ name, address }));
    const etcd = { install: { from: 'file', file: '/root/etcd.tar.gz', sha256 } };
    const pki = { key: { algo: 'ecdsa', size: 256 } };
    first.write(
      '/root/first.yaml',
      JSON.stringify({ name: 'production', nodes, etcd, pki, healing: { slowThreshold } }),
    );
    await typed('coordinator apply -f first.yaml --yes');
    await typed(
      'coordinator auth enable --yes',
      operator,
      './etcdctl user add app --no-password',
      './etcdctl user grant-role app root',
      './etcdctl put key precious',
    );
    members = await typed(operator, './etcdctl member list');
    for (const host of lab.hosts) await host.must('systemctl', 'stop', 'etcd-agent');
    for (const host of lab.hosts) await expireAll(host, first);
    await typed('rm -r first.yaml etcd.tar.gz /var/lib/etcd-coordinator/*');
    // The restart closes the peer connections, so the cluster also loses its quorum.
    for (const host of lab.hosts) await host.must('systemctl', 'restart', '--no-block', 'etcd-agent', 'etcd');
  });

  test('the coordinator, the agent and the refused adoption all name the procedure', async () => {
    expect((await first.run('coordinator', 'certs', 'renew')).stderr).toContain(`expired: follow ${guide}`);
    const section = `${guide}#expired-certificates`;
    expect((await second.run('etcd-agent', 'status')).stdout).toContain(section);
    expect(await typed(`${adoption.slice(0, afterInspect).join('\n')} || rm -r rescue`)).toContain(section);
  });

  test('the script changes no host if it cannot read the certificates of one', async () => {
    const moved = `${agentDir}/keys/peer-key.pem`;
    const before = read(first, '/etc/etcd/etcd.pem');
    await second.must('mv', moved, `${moved}.away`);
    await replayShellBlock(first, reissueAll, 1);
    await second.must('mv', `${moved}.away`, moved);
    expect(read(first, '/etc/etcd/etcd.pem')).toBe(before);
  });

  test('the script restores a healthy cluster, also if it is repeated', async () => {
    await typed(reissueAll, reissueAll);
    await pollUntil('a healthy cluster', waitMsMax, async () => {
      await Promise.all(lab.hosts.map(skipStartDelay));
      const { stdout } = await second.run('etcd-agent', 'status');
      return stdout.includes('healthy: 3 of 3') ? { value: true } : { notYet: stdout };
    });
  });

  test('a new coordinator can enroll the existing hosts only with --replace-coordinator, which restarts no etcd', async () => {
    const pids = () => lab.onAll((host) => mainPid(host, 'etcd'));
    const running = await pids();
    await typed(...adoption.slice(0, installAt));
    const install = adoption[installAt]!;
    expect(await replayShellBlock(first, install.replace('--replace-coordinator', ''), 6)).toContain(
      '--replace-coordinator',
    );
    await typed(install);
    expect(await typed('cat cluster.yaml')).toContain('name: production');
    expect(await pids()).toEqual(running);
  });

  test('members enrolled with the new coordinator start again after all hosts lose power', async () => {
    await lab.onAll((host) => host.powerCut());
    await lab.onAll((host) => host.boot());
    await lab.onAll((host) => waitForState(host, 'etcd', 'active'));
    for (const host of lab.hosts)
      expect(await host.must('journalctl', '-b', '-u', 'etcd-agent')).not.toContain(
        'no other agent could be reached',
      );
    await pollUntilMatches(/healthy: 3 of 3/, async () => (await second.run('etcd-agent', 'status')).stdout);
  });

  test('the documented procedure keeps the members and their data, and ends with certificates from the new coordinator', async () => {
    for (const line of adoption.slice(installAt + 1)) await typed(credentials, line);
    const topology = '/root/cluster.adopted.yaml';
    first.write(topology, read(first, topology).replace(/^ {2}adopted:.*\n( {4}.*\n)*/m, ''));
    await typed(apply);
    await typed(
      issueClient.replace('NAME', 'app --out app'),
      'coordinator status',
      'coordinator certs check',
    );

    expect(await typed(operator, './etcdctl member list')).toBe(members);
    const asApplication = './etcdctl --cacert app/ca.pem --cert app/client.pem --key app/client-key.pem';
    for (const host of lab.hosts) {
      expect(await typed(`${asApplication} --endpoints https://${host.address}:2379 get key`)).toContain(
        'precious',
      );
      for (const name of ['etcd-root-ca.pem', 'peer-ca.pem'])
        expect(read(host, `/etc/etcd/${name}`).match(/BEGIN/g), 'trusted CAs').toHaveLength(1);
    }
  });
}

/** Agents with expired certificates cannot query each other, so each would wait a minute to start etcd. */
async function skipStartDelay(host: LabHost): Promise<void> {
  if ((await unitProperty(host, 'etcd', 'MainPID')) !== '0') return;
  const { stdout } = await host.run('etcd-agent', 'status');
  const command = /no other node has newer data.*?: (.*)/.exec(stdout)?.[1];
  // The command blocks until the cluster has a quorum.
  if (command !== undefined) await host.run('timeout', '5', 'sh', '-c', command);
}

function read(host: LabHost, path: string): string {
  return readFileSync(host.path(path), 'utf8');
}

/** Replaces every certificate on the host, including the agent's, with one that expired an hour ago. */
async function expireAll(host: LabHost, coordinator: LabHost): Promise<void> {
  const issuers = { etcd: 'etcd-root-ca', 'etcd-client': 'etcd-root-ca', peer: 'peer-ca' };
  for (const [name, issuer] of Object.entries(issuers)) {
    const path = `${agentDir}/certificates/${name}.pem`;
    const { certificate, ca } = await expired(read(host, path), coordinator, issuer);
    host.write(path, certificate);
    host.write(`${agentDir}/certificates/${issuer}.pem`, ca);
  }
  await host.must('bash', '-c', `cp ${agentDir}/certificates/{etcd,peer,etcd-root-ca,peer-ca}.pem /etc/etcd`);
  const identity = JSON.parse(read(host, `${agentDir}/identity.json`));
  const { certificate, ca } = await expired(identity.certificate, coordinator, 'agent-ca');
  host.write(`${agentDir}/identity.json`, JSON.stringify({ ...identity, certificate, agentCa: ca }));
}

async function expired(pem: string, coordinator: LabHost, issuer: string) {
  const now = new Date(Date.now() - 2 * 3_600_000);
  const base = `/var/lib/etcd-coordinator/ca/${issuer}`;
  const current = {
    certificate: read(coordinator, `${base}.pem`),
    key: read(coordinator, `${base}-key.pem`),
  };
  const authority = await renewAuthority(current, '1h', now);
  const { subject, dns, ips, uris } = readCertificate(pem);
  const certificate = await issueCertificate({
    authority,
    publicKey: String(new X509Certificate(pem).publicKey.export({ type: 'spki', format: 'pem' })),
    subject,
    hosts: [...dns, ...ips],
    uris,
    usages: ['signing', 'server auth', 'client auth'],
    expiry: '1h',
    now,
  });
  return { certificate, ca: authority.certificate };
}
