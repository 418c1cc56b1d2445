/** The commands that operators and playbooks run on a plain etcd host, with and without a running agent. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, describe, expect, test } from 'vitest';
import { Application } from './lab/application.js';
import { until } from './lab/commands.js';
import { treeHash } from './lab/data-dir.js';
import type { Host } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { enrol, eventsSince, initialise, waitForAgentPort, waitForHealthyCluster } from './lab/operator.js';
import { runSlow } from './lab/packages.js';
import { checkout } from './lab/paths.js';
import { callServices, expectRefused, mainPid, property } from './lab/services.js';

const dataDir = '/var/lib/etcd/default.etcd';
const units = '/etc/systemd/system';
const dropIn = `${units}/etcd.service.d/zz-etcd-agent.conf`;
/** Raft randomizes the template's election timeout of 2.5 s up to twice its length. Allows for one split vote. */
const electionMsMax = 10_000;

const agentUnit = readFileSync(join(checkout, 'agent', 'systemd', 'etcd-agent.service'), 'utf8');

await hostSuite((host) => host.write(`${units}/etcd-agent.service`, agentUnit), defineTests);

function defineTests(lab: Lab): void {
  const [etcd0, etcd1, etcd2] = [lab.host('etcd0'), lab.host('etcd1'), lab.host('etcd2')];
  let application: Application;
  let ids: Record<string, string>;
  afterAll(() => application?.close());
  afterEach(async ({ task }) => {
    if (task.result?.state !== 'fail') return;
    for (const host of lab.hosts)
      process.stderr.write(
        await host.must('journalctl', '-n', '25', '-t', 'systemd', '-t', 'sh').catch(String),
      );
    process.stderr.write(`${(await lab.coordinator(['events', '--limit', '40'])).stdout}\n`);
  });

  const sh = (host: Host, script: string) => runSlow(host, 'sh', '-ec', script);
  const agents = (verb: string) =>
    Promise.all(lab.hosts.map((host) => host.must('systemctl', verb, 'etcd-agent')));

  async function coordinator(...args: string[]): Promise<void> {
    const { code, stderr } = await lab.coordinator(args);
    expect(code, stderr).toBe(0);
  }

  async function expectIntact(): Promise<void> {
    expect(await waitForHealthyCluster(lab)).toEqual(ids);
    for (const host of lab.hosts) expect(await application.missingOn(host)).toEqual([]);
  }

  /** Runs the script on one host after another, without a pause, as a serial playbook does. */
  async function hostByHost(script: string): Promise<void> {
    const beganMs = performance.now();
    for (const host of lab.hosts) {
      const before = await mainPid(host, 'etcd');
      await sh(host, `${script}; systemctl is-active etcd`);
      expect(await mainPid(host, 'etcd')).not.toBe(before);
    }
    await application.waitForWrite(etcd2, performance.now(), 60_000);
    const pauseMs = application.longestGapMs(beganMs);
    process.stderr.write(`hosts: ${script}: longest pause of writes ${pauseMs} ms\n`);
    expect(pauseMs).toBeLessThan(electionMsMax);
  }

  /** Expects `systemctl start` to fail within 30 s, with the reason in the status and without a retry. */
  async function expectStartFails(host: Host, reason: string, next: string): Promise<void> {
    expect((await host.run('timeout', '30', 'systemctl', 'start', 'etcd')).code).toBe(1);
    await host.must('journalctl', '--sync');
    const { stdout } = await host.run('systemctl', 'status', '--full', '--no-pager', 'etcd');
    expect(stdout).toMatch(
      new RegExp(`\\]: refusing to start etcd: .*${reason}(.*\\n){1,3}.*\\]: .*${next}`),
    );
    await expectRefused(host);
    expect(await property(host, 'etcd', 'NRestarts')).toBe('0');
  }

  /** Stops etcd and overwrites its WAL in place with one that lacks only the final record. */
  async function stopAndRollBack(host: Host): Promise<void> {
    await sh(host, `systemctl stop etcd; rm -rf /root/newest; cp -a ${dataDir}/member/wal /root/newest`);
    const name = await host.must('sh', '-c', `ls ${dataDir}/member/wal/*.wal | tail -n 1`);
    const wal = readFileSync(host.path(name));
    // A record is a length of 7 bytes, a byte that encodes the padding, and the padded data.
    let last = 0;
    for (let at = 0; wal.readUInt32LE(at) > 0; at += 8 + wal.readUInt32LE(at) + (wal[at + 7]! & 7)) last = at;
    await sh(host, `truncate -s ${last} ${name}; truncate -s ${wal.length} ${name}`);
  }

  test('three agents bootstrap a cluster', async () => {
    await Promise.all(lab.hosts.map((host) => host.must('systemctl', 'enable', '--now', 'etcd-agent')));
    await initialise(lab, { hold: '0s' });
    for (const host of lab.hosts) {
      await waitForAgentPort(host);
      await enrol(lab, host);
    }
    await coordinator('bootstrap', '--yes');
    application = new Application(lab);
    ids = await waitForHealthyCluster(lab);
  });

  test('an upgraded agent updates its outdated drop-in and masks the unit that ran etcd before adoption, without restarting etcd', async () => {
    const pid = await mainPid(etcd0, 'etcd');
    const current = readFileSync(etcd0.path(dropIn), 'utf8');
    await etcd0.must('systemctl', 'stop', 'etcd-agent');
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
    await sh(etcd0, 'systemctl daemon-reload; systemctl start etcd-agent');
    expect(readFileSync(etcd0.path(dropIn), 'utf8')).toBe(current);
    for (const verb of ['start', 'restart', 'enable'])
      expect((await etcd0.run('systemctl', verb, 'etcd3')).stderr).toContain('masked');
    for (const verb of ['try-restart', 'stop']) await etcd0.run('systemctl', verb, 'etcd3');
    expect(await property(etcd0, 'etcd', 'NeedDaemonReload')).toBe('no');
    expect(await property(etcd0, 'etcd', 'ActiveState')).toBe('active');
    expect(await mainPid(etcd0, 'etcd')).toBe(pid);
  });

  // Together these exceed the start limit of three starts a minute.
  describe.each(['start', 'stop'])('after systemctl %s etcd-agent', (verb) => {
    test.each([
      'systemctl restart etcd',
      'systemctl try-restart etcd',
      'systemctl stop etcd; systemctl start etcd',
      'dpkg -i /var/cache/apt/archives/etcd-server_*.deb',
    ])('%s returns after the member is running again', async (script) => {
      await agents(verb);
      await hostByHost(script);
    });
  });

  describe('starting etcd while the agent is stopped', () => {
    test('every start is refused while the WAL lacks its last record, until the current WAL is restored', async () => {
      await stopAndRollBack(etcd1);
      const before = treeHash(etcd1.path(dataDir));
      for (let attempt = 0; attempt < 4; attempt++)
        await expectStartFails(etcd1, 'has changed since etcd last ran', 'systemctl start etcd-agent');
      expect(treeHash(etcd1.path(dataDir))).toBe(before);
      await sh(etcd1, `cp -a /root/newest/. ${dataDir}/member/wal; systemctl start etcd`);
    });

    test('a start on an empty data directory is refused', async () => {
      await sh(etcd1, `systemctl stop etcd; mv ${dataDir}/member /root/member`);
      await expectStartFails(etcd1, 'there is no write-ahead log', 'data volume');
      expect(await etcd1.must('ls', '-A', dataDir)).toBe('');
      await sh(etcd1, `mv /root/member ${dataDir}; systemctl start etcd`);
    });

    test('a later drop-in that clears ExecStartPre= does not disable the checks for a rolled-back or missing WAL', async () => {
      const dropIn = '/etc/systemd/system/etcd.service.d/zzz-site.conf';
      etcd1.write(dropIn, '[Service]\nExecStartPre=\nExecStartPre=/bin/true\n');
      await sh(etcd1, 'systemctl daemon-reload; systemctl restart etcd; systemctl is-active etcd');
      await stopAndRollBack(etcd1);
      await expectStartFails(etcd1, 'has changed since etcd last ran', 'systemctl start etcd-agent');
      await sh(etcd1, `cp -a /root/newest/. ${dataDir}/member/wal; mv ${dataDir}/member /root/member`);
      await expectStartFails(etcd1, 'there is no write-ahead log', 'data volume');
      await sh(etcd1, `mv /root/member ${dataDir}; systemctl start etcd; systemctl is-active etcd`);
      await sh(etcd1, `rm ${dropIn}; systemctl daemon-reload`);
    });

    test('after the agent has stopped etcd, a start is refused until the agent runs again', async () => {
      await callServices(etcd1, 'await services.stop(2_000);');
      await expectStartFails(etcd1, 'has not verified', 'systemctl start etcd-agent');
      await agents('start');
      await sh(etcd1, 'systemctl start etcd; systemctl is-active etcd');
      await expectIntact();
    });

    test('a manually stopped etcd can be started again even if the agent ran briefly while etcd was stopped', async () => {
      await sh(
        etcd2,
        'systemctl stop etcd; systemctl restart etcd-agent; sleep 2; systemctl stop etcd-agent',
      );
      await sh(etcd2, 'systemctl start etcd; systemctl is-active etcd; systemctl start etcd-agent');
    });

    test('after a reboot, the start of etcd stays pending until the agent runs', async () => {
      await etcd2.must('systemctl', 'disable', 'etcd-agent');
      await etcd2.shutDown();
      await etcd2.boot();
      expect(await property(etcd2, 'etcd', 'ActiveState')).toBe('activating');
      await expectRefused(etcd2);
      await sh(
        etcd2,
        'systemctl enable --now --no-block etcd-agent; systemctl start etcd; systemctl is-active etcd',
      );
      await expectIntact();
    });
  });

  describe('starting etcd while the agent is running', () => {
    test('a restart after a playbook has changed the data directory in etcd.conf still starts the member on its original data', async () => {
      await sh(etcd0, `sed -i s,${dataDir},/var/lib/etcd/other, /etc/etcd/etcd.conf; systemctl restart etcd`);
      expect((await etcd0.run('test', '-e', '/var/lib/etcd/other')).code).toBe(1);
      await expectIntact();
    });

    test('a rolling restart by the coordinator is not reported as a manual stop of etcd', async () => {
      const atMs = Date.now();
      await coordinator('restart', '--yes');
      expect((await eventsSince(lab, atMs)).filter(({ rule }) => rule === 'startEtcd')).toEqual([]);
    });

    test('a start on a WAL that lacks its last record is refused, and the member is replaced', async () => {
      await coordinator('heal', 'pause', '--for', '1h', '--reason', 'test');
      await stopAndRollBack(etcd1);
      const [atMs, before] = [Date.now(), treeHash(etcd1.path(dataDir))];
      await expectStartFails(etcd1, 'has changed since etcd last ran', 'next: etcd-agent status');
      await coordinator('heal', 'resume');
      ids = await until('etcd1 is replaced', 120_000, async () => {
        const now = await waitForHealthyCluster(lab);
        return now.etcd1 === ids.etcd1 ? { notYet: 'it has the same ID' } : { value: now };
      });
      await expectIntact();
      expect(treeHash(etcd1.path(await etcd1.must('sh', '-c', `ls -d ${dataDir}.quarantine-*`)))).toBe(
        before,
      );
      expect((await eventsSince(lab, atMs)).filter(({ rule }) => rule === 'etcdCrashes')).toEqual([]);
    });
  });
}
