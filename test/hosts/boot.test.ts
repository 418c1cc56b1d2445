/** Starts etcd after a boot or a manual stop, on packaged hosts whose agent is working, broken or uninstalled. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ClientApplication } from './lab/application.js';
import { pollUntil, pollUntilMatches } from './lab/commands.js';
import { treeHash } from './lab/data-dir.js';
import { agentFromPackage, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { addAddress, removeAddress } from './lab/network.js';
import { createCluster, eventsSince, waitForHealthyCluster } from './lab/operator.js';
import {
  expectRefused,
  expectStartFails,
  mainPid,
  probeEquals,
  skipGracePeriod,
  unitProperty,
  waitForState,
  waitForUnitStatus,
} from './lab/services.js';

const dataDir = '/var/lib/etcd/default.etcd';
const stateDir = '/var/lib/etcd-agent';
const units = '/etc/systemd/system';
const dropIn = `${units}/etcd.service.d/zz-etcd-agent.conf`;
const startChecks = `${units}/etcd.service.d/etcd-agent.sh`;

await hostSuite(() => {}, defineTests, { equip: () => agentFromPackage });

function defineTests(lab: Lab): void {
  const etcd0 = lab.host('etcd0');
  const etcd1 = lab.host('etcd1');
  const etcd2 = lab.host('etcd2');
  let application: ClientApplication;
  let ids: Record<string, string>;
  afterAll(() => application?.close());

  const hasBootPermit = async (host: LabHost) =>
    (await host.run('test', '-s', `${stateDir}/boot-permit`)).code === 0;
  const waitForPermits = () =>
    lab.onAll((host) =>
      pollUntil('the boot permit', 60_000, async () => probeEquals(`${await hasBootPermit(host)}`, 'true')),
    );

  async function expectIntact(): Promise<void> {
    expect(await waitForHealthyCluster(lab)).toEqual(ids);
    for (const host of lab.hosts) expect(await application.missingOn(host)).toEqual([]);
  }

  /** Stops etcd and overwrites its WAL in place with one that lacks only the final record. */
  async function stopAndRollBack(host: LabHost): Promise<void> {
    await host.sh(`systemctl stop etcd; rm -rf /root/newest; cp -a ${dataDir}/member/wal /root/newest`);
    const name = await host.must('sh', '-c', `ls ${dataDir}/member/wal/*.wal | tail -n 1`);
    const wal = readFileSync(host.path(name));
    // A record is a length of 7 bytes, a byte that encodes the padding, and the padded data.
    let last = 0;
    for (let at = 0; wal.readUInt32LE(at) > 0; at += 8 + wal.readUInt32LE(at) + (wal[at + 7]! & 7)) last = at;
    await host.sh(`truncate -s ${last} ${name}; truncate -s ${wal.length} ${name}`);
  }

  test('three agents bootstrap a cluster, and each grants its boot permit', async () => {
    await createCluster(lab, { hold: '0s' });
    application = new ClientApplication(lab);
    ids = await waitForHealthyCluster(lab);
    await waitForPermits();
  });

  test('an upgraded agent updates its outdated drop-in, grants the boot permit and masks the unit that ran etcd before adoption, without restarting etcd', async () => {
    const pid = await mainPid(etcd0, 'etcd');
    const current = readFileSync(etcd0.path(dropIn), 'utf8');
    await etcd0.must('systemctl', 'stop', 'etcd-agent');
    // Format 11 added both files.
    await etcd0.must('rm', startChecks, `${stateDir}/boot-permit`);
    etcd0.write(dropIn, readFileSync(join(import.meta.dirname, 'testdata', 'drop-in-15b0a96f.conf'), 'utf8'));
    etcd0.write(
      `${units}/etcd3.service`,
      '[Unit]\nConflicts=etcd.service\n[Service]\nExecStart=/bin/sleep 999\n[Install]\nAlias=etcd.service\n',
    );
    etcd0.write(`${units}/etcd3.service.d/owner.conf`, '[Unit]\nConflicts=etcd.service\n');
    etcd0.write(
      `${units}/etcd3.service.d/zz-replaced-by-etcd-agent.conf`,
      '[Unit]\nConditionPathExists=!/\n',
    );
    const launcher = { kind: 'unit', name: 'etcd3.service' };
    const journal = { stage: 'finished', launcher, clusterId: '0123456789abcdef', dataDir, walDir: dataDir };
    etcd0.write(
      '/var/lib/etcd-agent/adoption/journal.json',
      JSON.stringify({ ...journal, saved: [], owners: {} }),
    );
    await etcd0.sh('systemctl daemon-reload; systemctl start etcd-agent');
    expect(readFileSync(etcd0.path(dropIn), 'utf8')).toBe(current);
    await etcd0.must('test', '-s', startChecks);
    await waitForPermits();
    for (const verb of ['start', 'restart', 'enable'])
      expect((await etcd0.run('systemctl', verb, 'etcd3')).stderr).toContain('masked');
    for (const verb of ['try-restart', 'stop']) await etcd0.run('systemctl', verb, 'etcd3');
    expect(await unitProperty(etcd0, 'etcd', 'NeedDaemonReload')).toBe('no');
    expect(await unitProperty(etcd0, 'etcd', 'ActiveState')).toBe('active');
    expect(await mainPid(etcd0, 'etcd')).toBe(pid);
  });

  describe('after a manual stop while the agent is stopped', () => {
    beforeAll(() => etcd1.sh('systemctl stop etcd-agent'));
    afterAll(() => etcd1.sh('systemctl start etcd-agent'));

    test('every start is refused while the WAL lacks its last record, until the current WAL is restored', async () => {
      await stopAndRollBack(etcd1);
      const before = treeHash(etcd1.path(dataDir));
      for (let attempt = 0; attempt < 4; attempt++)
        await expectStartFails(etcd1, 'has changed since etcd last ran', 'systemctl start etcd-agent');
      expect(treeHash(etcd1.path(dataDir))).toBe(before);
      await etcd1.sh(`cp -a /root/newest/. ${dataDir}/member/wal; systemctl start etcd`);
    });

    test('a later drop-in that clears ExecStartPre= does not disable the checks for a rolled-back or missing WAL', {
      tags: 'extended',
    }, async () => {
      const dropIn = '/etc/systemd/system/etcd.service.d/zzz-site.conf';
      etcd1.write(dropIn, '[Service]\nExecStartPre=\nExecStartPre=/bin/true\n');
      await etcd1.sh('systemctl daemon-reload; systemctl restart etcd; systemctl is-active etcd');
      await stopAndRollBack(etcd1);
      await expectStartFails(etcd1, 'has changed since etcd last ran', 'systemctl start etcd-agent');
      await etcd1.sh(`cp -a /root/newest/. ${dataDir}/member/wal; mv ${dataDir}/member /root/member`);
      await expectStartFails(etcd1, 'there is no write-ahead log', 'data volume');
      await etcd1.sh(`mv /root/member ${dataDir}; systemctl start etcd; systemctl is-active etcd`);
      await etcd1.sh(`rm ${dropIn}; systemctl daemon-reload`);
    });
  });

  test('a start on a WAL that lacks its last record is refused, and the member is replaced', async () => {
    await lab.expect(0, 'heal', 'pause', '--for', '1h', '--reason', 'test');
    await stopAndRollBack(etcd1);
    const atMs = Date.now();
    const before = treeHash(etcd1.path(dataDir));
    await expectStartFails(etcd1, 'has changed since etcd last ran', 'next: etcd-agent status');
    await lab.expect(0, 'heal', 'resume');
    ids = await pollUntil('etcd1 is replaced', 120_000, async () => {
      const now = await waitForHealthyCluster(lab);
      return now.etcd1 === ids.etcd1 ? { notYet: 'it has the same ID' } : { value: now };
    });
    await expectIntact();
    expect(treeHash(etcd1.path(await etcd1.must('sh', '-c', `ls -d ${dataDir}.quarantine-*`)))).toBe(before);
    expect(eventsSince(lab, atMs).filter(({ rule }) => rule === 'etcdCrashes')).toEqual([]);
  });

  test('after a normal boot, units with After= or BindsTo= start once etcd is serving', async () => {
    const dependencies = { 'after.service': '', 'bound.service': 'BindsTo=etcd.service\n' };
    for (const [name, dependency] of Object.entries(dependencies))
      etcd0.write(
        `${units}/${name}`,
        `[Unit]\n${dependency}After=etcd.service\n[Service]\nExecStartPre=/bin/systemctl is-active etcd\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n`,
      );
    await etcd0.must('systemctl', 'enable', ...Object.keys(dependencies));
    await etcd0.shutDown();
    await etcd0.boot();
    for (const name of Object.keys(dependencies)) await waitForState(etcd0, name, 'active');
    expect((await etcd0.run('test', '-e', '/run/etcd-agent/unverified-start')).code).toBe(1);
    await etcd0.must('systemctl', 'disable', '--now', ...Object.keys(dependencies));
    await expectIntact();
  });

  test('a cluster whose agents are all broken serves again after a power cut, and the fixed agents compare their members', async () => {
    await waitForPermits();
    await lab.onAll((host) => host.must('systemctl', 'stop', 'etcd-agent'));
    await etcd0.sh('echo "logLevl: info" >>/etc/etcd-agent/agent.yaml');
    const node = '/usr/lib/etcd-agent/bin/node';
    await etcd1.must('mv', node, '/root/node');
    await etcd2.sh(`cp -a ${stateDir}/identity.json /root; echo damaged >${stateDir}/identity.json`);
    await lab.onAll((host) => host.powerCut());
    await lab.onAll((host) => host.boot());
    await waitForUnitStatus(
      etcd0,
      /if the agent is not working in 120 s, etcd starts without the verification/,
    );
    const skippedMs = performance.now();
    await lab.onAll((host) => skipGracePeriod(host, 10));
    await pollUntilMatches(/^[1-9]/, () => unitProperty(etcd0, 'etcd', 'MainPID'));
    expect(performance.now() - skippedMs).toBeGreaterThan(8_000);
    for (const host of lab.hosts) {
      await application.waitForWrite(host);
      expect(await host.must('journalctl', '-b', '-u', 'etcd', '-t', 'sh')).toContain(
        'the disk was not verified',
      );
    }

    const fixedMs = Date.now();
    await etcd0.sh('sed -i /logLevl/d /etc/etcd-agent/agent.yaml');
    await etcd1.must('mv', '/root/node', node);
    await etcd2.sh(`cp -a /root/identity.json ${stateDir}`);
    await lab.onAll((host) => host.must('systemctl', 'restart', 'etcd-agent'));
    await pollUntil('every agent has compared its member', 180_000, async () => {
      const events = eventsSince(lab, fixedMs).filter(({ rule }) => rule === 'unverifiedStart');
      const kinds = events.map(({ kind }) => kind).sort();
      return probeEquals(kinds.join(), 'done,done,done,started,started,started');
    });
    await expectIntact();
  });

  test('a fenced node fails its start without blocking the boot, and stays down if its agent then breaks', async () => {
    const healing = `${stateDir}/healing.json`;
    await etcd1.sh(
      `systemctl stop etcd-agent; cp ${healing} /root; sed -i '0,/{/s//{"fencedBy":99,/' ${healing}`,
    );
    await etcd1.powerCut();
    await etcd1.boot();
    await etcd1.run('systemctl', 'is-system-running', '--wait');
    await waitForState(etcd1, 'multi-user.target', 'active');
    const status = await waitForUnitStatus(
      etcd1,
      /refusing to start etcd: .*\n.*etcd-agent: .*different cluster ID.*\n.*next: /,
    );
    expect(status.split('\n').length).toBeLessThan(25);
    expect(status.length).toBeLessThan(3_000);
    expect(await hasBootPermit(etcd1)).toBe(false);

    await etcd1.sh('systemctl stop etcd-agent; echo "logLevl: info" >>/etc/etcd-agent/agent.yaml');
    await etcd1.powerCut();
    await etcd1.boot();
    await skipGracePeriod(etcd1);
    await waitForUnitStatus(etcd1, /refusing to start etcd: .*\n.*next: systemctl start etcd-agent/);
    await expectRefused(etcd1);

    await etcd1.sh(`cp /root/healing.json ${healing}; sed -i /logLevl/d /etc/etcd-agent/agent.yaml`);
    await etcd1.must('systemctl', 'restart', 'etcd-agent');
    await expectIntact();
  });

  test('after the agent is uninstalled, etcd waits for a late mount and retries until its address exists', {
    tags: 'extended',
  }, async () => {
    await etcd2.sh(`dpkg -r etcd-agent; systemctl stop etcd; mv ${dataDir} /srv/volume; mkdir ${dataDir}`);
    etcd2.write(
      '/etc/fstab',
      `/srv/volume ${dataDir} none bind,nofail,x-systemd.requires=late.service 0 0\n`,
    );
    etcd2.write(
      `${units}/late.service`,
      '[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sleep 3\n',
    );
    await etcd2.powerCut();
    await removeAddress(etcd2.name);
    await etcd2.boot();
    await pollUntil('etcd has exceeded the usual start limit', 90_000, async () => {
      const restarts = await unitProperty(etcd2, 'etcd', 'NRestarts');
      return Number(restarts) > 3 ? { value: restarts } : { notYet: restarts };
    });
    await addAddress(etcd2.name);
    await application.waitForWrite(etcd2);
    expect(await etcd2.must('journalctl', '-b', '-u', 'etcd', '-t', 'sh')).not.toContain('refusing');
    expect(await application.missingOn(etcd2)).toEqual([]);
  });
}
