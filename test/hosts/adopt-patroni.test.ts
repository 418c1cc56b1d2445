/** Adopts Debian's package over http and moves it to TLS while real Patroni keeps its leader. */
import { readFileSync } from 'node:fs';
import { afterEach, expect, test } from 'vitest';
import { agentFromCheckout, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { patroniFile, runSql, startPatroni, waitForLockRenewal } from './lab/patroni.js';
import { AdoptionFixture } from './layouts/adoption.js';
import { withoutAgent } from './layouts/agents.js';
import { debianLayout } from './layouts/debian.js';
import { copyToHost, etcdctl, mustEtcdctl } from './layouts/layout.js';
import * as scenario from './layouts/scenario.js';

await hostSuite(withoutAgent, adoptDebian, {
  // Debian 13 has etcd 3.5.16, whose peer URLs cannot be switched to https.
  release: 'bookworm',
  equip: (name) => (name === 'etcd0' ? { ...agentFromCheckout, layers: ['patroni'] } : agentFromCheckout),
});

function adoptDebian(lab: Lab): void {
  const [database, second, third] = lab.hosts as [LabHost, LabHost, LabHost];
  const adoption = new AdoptionFixture(lab);
  const httpSettings = `etcd3: { hosts: '${lab.hosts.map(({ address }) => `${address}:2379`)}' }`;
  let leadership: unknown;

  /** A demotion restarts PostgreSQL, and an expired lease deletes the leader key. */
  async function observeLeadership(): Promise<unknown> {
    const key = await mustEtcdctl(adoption.cluster.admin, 'get', '-w', 'json', '/service/db/leader');
    const [{ create_revision, value }] = JSON.parse(key).kvs;
    const { stdout, stderr } = await runSql(
      database,
      'insert into t default values returning pg_postmaster_start_time()',
    );
    expect(stderr).toBe('');
    return { create_revision, value, stdout };
  }

  /** While Patroni is paused, it leaves PostgreSQL and the leader key alone. */
  async function restartPatroni(): Promise<void> {
    const script = `chown -R postgres: /etc/patroni; patronictl -c $0 pause --wait; systemctl restart db
      until patronictl -c $0 resume --wait; do sleep 1; done`;
    await database.must('sh', '-ec', script, patroniFile);
  }

  async function patronictl(command: 'pause' | 'resume'): Promise<void> {
    await database.must('patronictl', '-c', patroniFile, command, '--wait');
  }

  afterEach(async ({ task }) => {
    if (leadership === undefined || task.result?.state !== 'pass') return;
    await waitForLockRenewal(database);
    expect(await observeLeadership()).toEqual(leadership);
  });

  scenario.startsCluster(adoption, debianLayout);

  test('Patroni uses the cluster with its default timeouts', async () => {
    await startPatroni(database, httpSettings, 30);
    await waitForLockRenewal(database);
    leadership = await observeLeadership();
  });

  scenario.installsAgents(adoption, { plaintextPeer: 3, openAccess: 6 });

  test('the adoption of an etcd that aborts requests is refused until Patroni is paused', async () => {
    const { stderr } = await adoption.expect(6, ...adoption.adopt('take', '--yes'));
    expect(stderr).toMatch(/patronictl .*pause --wait.*--disconnect-clients/s);
    await scenario.expectNotTakenOver(adoption);
    await patronictl('pause');
  });

  scenario.adoptsAndRevertsOneNode(adoption, second);
  scenario.adoptsAllAndFinishes(adoption);
  test('Patroni resumes after the adoption', () => patronictl('resume'));
  scenario.repairsWipedMember(adoption, third);

  test('peer traffic of the adopted plaintext cluster switches to TLS, and the members keep their identities', async () => {
    expect(await adoption.hardeningLeft()).toEqual([
      'etcd.plaintext',
      'etcd.plaintext.advertise',
      'etcd.plaintext.peers',
    ]);
    const members = await adoption.members();
    await adoption.harden('etcd.plaintext.peers');
    expect(
      (await mustEtcdctl(adoption.cluster.admin, 'member', 'list')).match(/https:\S+:2380/g),
    ).toHaveLength(3);
    expect(await adoption.members()).toEqual(members);
  });

  test('Patroni gets a certificate, and follows the advertised URLs to https', async () => {
    const tls = await adoption.issue('patroni', '--for', 'patroni');
    const { stdout } = await adoption.expect(
      0,
      'certs',
      'client',
      'patroni',
      '--for',
      'patroni',
      '--out',
      'patroni',
    );
    for (const file of Object.values(tls))
      copyToHost(database, file, `/etc/patroni/etcd/${file.split('/').at(-1)}`);
    database.write(
      patroniFile,
      readFileSync(database.path(patroniFile), 'utf8').replace(httpSettings, stdout),
    );
    // Patroni reads its TLS settings only at startup.
    await restartPatroni();
    await patronictl('pause');
    await adoption.harden('etcd.plaintext.advertise');
    await patronictl('resume');
    // It caches the member list, and keeps the idle http connection over which it fetched the new one.
    await restartPatroni();
    await waitForLockRenewal(database);
    const log = await database.must('journalctl', '--unit=db', '--no-pager');
    expect(log.match(/(?<=Selected new etcd server )\w+/g)?.at(-1)).toBe('https');
  });

  test('the http port is closed once the last application has moved', async () => {
    const previous = adoption.cluster.application;
    const { variables } = JSON.parse((await adoption.expect(0, 'env', '-o', 'json')).stdout);
    const client = { endpoints: variables.ETCDCTL_ENDPOINTS.split(','), tls: await adoption.issue('writer') };
    adoption.cluster = { ...adoption.cluster, admin: client };
    adoption.writer.reconfigure(client);
    await adoption.writer.verify();
    await adoption.harden('etcd.plaintext');
    expect((await etcdctl(previous, '--command-timeout=2s', 'get', 'a')).code).not.toBe(0);
    expect(await adoption.hardeningLeft()).toEqual([]);
  });
}
