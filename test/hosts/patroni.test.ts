/**
 * Runs Debian's PostgreSQL and Patroni, in a unit that requires etcd.service, and migrates it from an open etcd to the settings that
 * `certs client` prints. Patroni must never demote PostgreSQL, which would restart it. The tests run in order.
 */

import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { sleep } from '../support/wait.js';
import { pollUntil } from './lab/commands.js';
import { dependentUnitNames } from './lab/dependents.js';
import { installEtcdctl } from './lab/etcd-packages.js';
import { agentFromPackage } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { createCluster, eventsSince, openEtcdctl, waitForHealthyCluster } from './lab/operator.js';
import { runDir } from './lab/paths.js';
import { patroniFile, renewLocksDuring, runSql, startPatroni, waitForLockRenewal } from './lab/patroni.js';
import { mainPid, probeEquals, unitProperty, waitForNewPid } from './lab/services.js';

await hostSuite(installEtcdctl, defineTests, {
  // With authentication, Debian 12's etcd does not endanger an old Patroni.
  release: 'bookworm',
  equip: (name) =>
    name === 'etcd0' ? { ...agentFromPackage, layers: ['patroni', 'agent'] } : agentFromPackage,
});

function defineTests(lab: Lab): void {
  const etcd0 = lab.host('etcd0');
  const source = `http://${etcd0.address}:12379`;
  const sourceSettings = `etcd3: { hosts: '${etcd0.address}:12379' }`;
  const invocations = (unit: string) => lab.onAll((host) => unitProperty(host, unit, 'InvocationID'));
  const primary = async () => [
    await unitProperty(etcd0, 'db', 'InvocationID'),
    (await runSql(etcd0, 'select pg_postmaster_start_time(), left(pg_walfile_name(pg_current_wal_lsn()), 8)'))
      .stdout,
  ];
  let firstPrimary: string[];
  let etcdctl: Awaited<ReturnType<typeof openEtcdctl>>;

  async function insertRow(): Promise<void> {
    expect(await runSql(etcd0, 'insert into t default values')).toMatchObject({ code: 0, stderr: '' });
  }

  async function expectWritable(): Promise<void> {
    await waitForLockRenewal(etcd0);
    await insertRow();
    expect(await primary()).toEqual(firstPrimary);
  }

  /** Runs a step that `migrate` printed. The lab's Patroni unit is `db`. */
  async function follow(step: string): Promise<void> {
    if (step.includes('certs client')) return deployClientSettings(step);
    const command = step.replace(/^on every host of .*(systemctl \w+) patroni.*/, '$1 db');
    const run = () => etcd0.must('env', `PATRONICTL_CONFIG_FILE=${patroniFile}`, 'sh', '-ec', command);
    if (step.startsWith('patronictl list')) {
      await waitForLockRenewal(etcd0);
      expect(await run()).toMatch(/Leader[\s\S]*Maintenance mode: on/);
    } else await run();
    await insertRow();
  }

  async function deployClientSettings(step: string): Promise<void> {
    const out = join(runDir, 'patroni');
    const args = /certs client .*(?= > db\.yml)/.exec(step)![0].split(' ');
    const { stdout: settings } = await lab.expect(0, ...args, '--out', out);
    cpSync(out, etcd0.path('/etc/patroni/etcd'), { recursive: true });
    expect(settings).toContain('username: db');
    etcd0.write(patroniFile, readFileSync(etcd0.path(patroniFile), 'utf8').replace(sourceSettings, settings));
    await etcd0.must('chown', '-R', 'postgres:', '/etc/patroni');
  }

  test('PostgreSQL keeps running while Patroni moves from another etcd by the steps that migrate prints', async () => {
    await createCluster(lab, {
      hangUptime: '10s',
      continuous: 'false',
      minReclaimableBytes: '16MiB',
      minReclaimablePercent: '20',
    });
    etcdctl = await openEtcdctl(lab);
    const urls = `--listen-client-urls=${source} --advertise-client-urls=${source} --listen-peer-urls=http://127.0.0.1:12380`;
    await etcd0.sh(`systemd-run --unit=source etcd --data-dir=/var/lib/source ${urls}`);
    await startPatroni(etcd0, sourceSettings, 60, { requiresEtcd: true });
    firstPrimary = await primary();
    expect(firstPrimary[1]).toMatch(/\|00000001$/m);

    const migrate = ['migrate', '--endpoints', source, '--settle', '1s'];
    const confirmed = [...migrate, '--yes', '--confirm', 'etcd-cluster'];
    expect((await lab.expect(6, ...confirmed)).stderr).toContain('patronictl pause --wait db');
    const { stdout } = await lab.expect(0, ...migrate, '--dry-run');
    const before = /before this change:\n((?: {4}.*\n)+)/.exec(stdout)![1]!;
    for (const step of before.trim().split(/\n +/)) await follow(step);
    const { stderr } = await lab.expect(0, ...confirmed);
    await etcd0.must('systemctl', 'stop', 'source');
    for (const step of stderr.match(/(?<=^next: ).*patroni.*/gm)!) await follow(step);

    // Patroni has restarted, but PostgreSQL has not.
    firstPrimary[0] = await unitProperty(etcd0, 'db', 'InvocationID');
    await expectWritable();
    expect(await etcdctl(['get', '/service/db/config'])).not.toContain('pause');
    await waitForHealthyCluster(lab);
  });

  test('automatic defragmentation stops no dependent unit, and Patroni does not fail over', async () => {
    await etcd0.must('systemctl', 'stop', 'lab-bound');
    const units = () => Promise.all(dependentUnitNames.map(invocations));
    const before = await units();
    const sinceMs = Date.now();
    for (let at = 0; at < 44; at += 1) await etcdctl(['put', `/big/${at % 20}`], 'x'.repeat(1_000_000));
    const { header } = JSON.parse(await etcdctl(['put', '/last', 'x', '-w', 'json']));
    await renewLocksDuring(etcd0, async () => {
      await etcdctl(['compact', '--physical', String(header.revision)]);
      await pollUntil('every member is defragmented', 300_000, async () => {
        await insertRow();
        await sleep(2_000);
        await etcdctl(['put', '/last', 'x']).catch(() => {});
        const done = eventsSince(lab, sinceMs).filter(({ evidence }) => evidence?.method !== undefined);
        const methods = done.map(({ node, evidence }) => `${node} ${evidence!.method}`).sort();
        return probeEquals(methods.join(), 'etcd0 offline,etcd1 online,etcd2 online');
      });
    });
    expect(JSON.stringify(eventsSince(lab, sinceMs))).toContain('BindsTo= would stop lab-bound.service');
    expect(await units()).toEqual(before);
    expect(await primary()).toEqual(firstPrimary);
    await etcdctl(['del', '--prefix', '/big/']);
  });

  test('a restart of its member does not fail a lock renewal that is in flight', async () => {
    await renewLocksDuring(etcd0, () => lab.expect(0, 'restart', 'etcd0', '--yes'));
    expect(await primary()).toEqual(firstPrimary);
  });

  test('the restart of a hung etcd does not restart Patroni', async () => {
    const pid = await mainPid(etcd0, 'etcd');
    // systemd resumes a suspended process when it stops it, but a hung etcd does not react to the signal.
    const dropIn = '/etc/systemd/system/etcd.service.d/hung.conf';
    etcd0.write(dropIn, '[Service]\nKillSignal=SIGWINCH\nTimeoutStopSec=1h\n');
    await etcd0.must('sh', '-ec', `systemctl daemon-reload; kill -STOP ${pid}`);
    await waitForNewPid(etcd0, 'etcd', pid, 120_000);
    await etcd0.must('sh', '-ec', `rm ${dropIn}; systemctl daemon-reload`);
    await waitForHealthyCluster(lab);
    expect(await primary()).toEqual(firstPrimary);
  });

  test('PostgreSQL stays writable during a CA rotation', async () => {
    const rotated = lab.coordinator(['certs', 'rotate-ca', '--yes']);
    while ((await Promise.race([rotated, sleep(2_000)])) === undefined) await insertRow();
    await expectWritable();
    const { code, stderr } = await rotated;
    expect(code, stderr).toBe(0);
    expect(stderr).toContain('applications that need new certificates: db');
    await waitForHealthyCluster(lab);
  });
}
