/** Boots packaged hosts whose agent is working, broken or uninstalled. */

import { cpSync } from 'node:fs';
import { dirname } from 'node:path';
import { afterAll, afterEach, expect, test } from 'vitest';
import { hasRelease, releasedPrograms } from '../support/releases.js';
import { Application } from './lab/application.js';
import { until } from './lab/commands.js';
import { fromPackage, type Host } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { addAddress, removeAddress } from './lab/network.js';
import { enrol, eventsSince, initialise, waitForAgentPort, waitForHealthyCluster } from './lab/operator.js';
import { runSlow } from './lab/packages.js';
import { asExpected, expectRefused, mainPid, property, skipGracePeriod } from './lab/services.js';

const dataDir = '/var/lib/etcd/default.etcd';
const stateDir = '/var/lib/etcd-agent';
const previousRelease = '49b20a35';
const units = '/etc/systemd/system';

await hostSuite(() => {}, defineTests, { equip: () => fromPackage });

function defineTests(lab: Lab): void {
  const [etcd0, etcd1, etcd2] = [lab.host('etcd0'), lab.host('etcd1'), lab.host('etcd2')];
  let application: Application;
  let ids: Record<string, string>;
  afterAll(() => application?.close());
  afterEach(async ({ task }) => {
    if (task.result?.state !== 'fail') return;
    for (const host of lab.hosts.filter(({ isRunning }) => isRunning))
      process.stderr.write(`${await host.must('journalctl', '-n', '25', '-t', 'systemd', '-t', 'sh')}\n`);
  });

  const sh = (host: Host, script: string) => runSlow(host, 'sh', '-ec', script);
  const onAll = (act: (host: Host) => Promise<unknown>) => Promise.all(lab.hosts.map(act));
  const becomes = (host: Host, unit: string, state: string, limitMs = 90_000) =>
    until(`${unit} on ${host.name} is ${state}`, limitMs, async () =>
      asExpected(await property(host, unit, 'ActiveState'), state),
    );
  const shows = (host: Host, pattern: RegExp) =>
    until(`systemctl status etcd shows ${pattern}`, 90_000, async () => {
      const { stdout } = await host.run('systemctl', 'status', '--full', '--no-pager', 'etcd');
      return pattern.test(stdout) ? { value: stdout } : { notYet: stdout };
    });
  const hasPermit = async (host: Host) =>
    (await host.run('test', '-s', `${stateDir}/boot-permit`)).code === 0;
  const waitForPermits = () =>
    onAll((host) =>
      until('the boot permit', 60_000, async () => asExpected(`${await hasPermit(host)}`, 'true')),
    );

  async function expectIntact(): Promise<void> {
    expect(await waitForHealthyCluster(lab)).toEqual(ids);
    for (const host of lab.hosts) expect(await application.missingOn(host)).toEqual([]);
  }

  test('three agents bootstrap a cluster, and each grants its boot permit', async () => {
    await onAll((host) => host.must('systemctl', 'enable', '--now', 'etcd-agent'));
    await initialise(lab, { hold: '0s' });
    for (const host of lab.hosts) {
      await waitForAgentPort(host);
      await enrol(lab, host);
    }
    expect(await lab.coordinator(['bootstrap', '--yes'])).toMatchObject({ code: 0 });
    application = new Application(lab);
    ids = await waitForHealthyCluster(lab);
    await waitForPermits();
  });

  test.skipIf(!hasRelease(previousRelease))(
    "an upgraded agent migrates the previous release's unit without restarting etcd",
    async () => {
      cpSync(dirname((await releasedPrograms(previousRelease)).agent), etcd0.path('/opt/previous'), {
        recursive: true,
      });
      const override = `${units}/etcd-agent.service.d/previous.conf`;
      etcd0.write(
        override,
        '[Service]\nExecStart=\nExecStart=/usr/lib/etcd-agent/bin/node /opt/previous/main.js run\n',
      );
      const restartAgent = 'systemctl daemon-reload; systemctl restart etcd-agent';
      await sh(
        etcd0,
        `${restartAgent}; rm ${units}/etcd.service.d/etcd-agent.sh ${stateDir}/boot-permit; systemctl restart etcd`,
      );
      const pid = await mainPid(etcd0, 'etcd');
      await sh(etcd0, `rm ${override}; ${restartAgent}`);
      await waitForPermits();
      expect(await property(etcd0, 'etcd', 'ExecStartPre')).toContain('etcd-agent.sh');
      await expectIntact();
      expect(await mainPid(etcd0, 'etcd')).toBe(pid);
    },
  );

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
    for (const name of Object.keys(dependencies)) await becomes(etcd0, name, 'active');
    expect((await etcd0.run('test', '-e', '/run/etcd-agent/unverified-start')).code).toBe(1);
    await etcd0.must('systemctl', 'disable', '--now', ...Object.keys(dependencies));
    await expectIntact();
  });

  test('if two of three hosts return after a power cut, the status shows the time left and an override that works', async () => {
    await onAll((host) => host.powerCut());
    await Promise.all([etcd0.boot(), etcd1.boot()]);
    const sinceMs = performance.now();
    for (const host of [etcd0, etcd1]) {
      const status = await shows(host, /etcd-agent: etcd starts anyway in \d.*\n.*skip the wait: /);
      await sh(host, `timeout 1 sh -c '${/skip the wait: (.*)/.exec(status)![1]}' || true`);
    }
    await application.waitForWrite(etcd0, sinceMs, 60_000);
    const events = await eventsSince(lab, Date.now() - (performance.now() - sinceMs));
    expect(events.filter(({ kind, rule }) => kind === 'done' && rule === 'startEtcd')).toEqual([]);
    await etcd2.boot();
    await expectIntact();
  });

  test('a cluster whose agents are all broken serves again after a power cut, and the fixed agents compare their members', async () => {
    await waitForPermits();
    await onAll((host) => host.must('systemctl', 'stop', 'etcd-agent'));
    await sh(etcd0, 'echo "logLevl: info" >>/etc/etcd-agent/agent.yaml');
    const node = '/usr/lib/etcd-agent/bin/node';
    await etcd1.must('mv', node, '/root/node');
    await sh(etcd2, `echo "${stateDir} ${stateDir} none bind,ro 0 0" >>/etc/fstab`);
    await onAll((host) => host.powerCut());
    const bootedMs = performance.now();
    await onAll((host) => host.boot());
    await shows(etcd0, /if the agent is not working in \d+ s, etcd starts without the verification/);
    await onAll((host) => becomes(host, 'etcd', 'active', 240_000));
    expect(performance.now() - bootedMs).toBeGreaterThan(119_000);
    for (const host of lab.hosts) {
      await application.waitForWrite(host, performance.now(), 60_000);
      expect(await host.must('journalctl', '-b', '-u', 'etcd', '-t', 'sh')).toContain(
        'the disk was not verified',
      );
    }

    const fixedMs = Date.now();
    await sh(etcd0, 'sed -i /logLevl/d /etc/etcd-agent/agent.yaml');
    await etcd1.must('mv', '/root/node', node);
    await sh(etcd2, `systemctl stop etcd-agent; umount ${stateDir}; : >/etc/fstab; systemctl daemon-reload`);
    await onAll((host) => host.must('systemctl', 'restart', 'etcd-agent'));
    await until('every agent has compared its member', 180_000, async () => {
      const events = (await eventsSince(lab, fixedMs)).filter(({ rule }) => rule === 'unverifiedStart');
      const kinds = events.map(({ kind }) => kind).sort();
      return asExpected(kinds.join(), 'done,done,done,started,started,started');
    });
    await expectIntact();
  });

  test('a fenced node fails its start without blocking the boot, and stays down if its agent then breaks', async () => {
    const healing = `${stateDir}/healing.json`;
    await sh(
      etcd1,
      `systemctl stop etcd-agent; cp ${healing} /root; sed -i '0,/{/s//{"fencedBy":99,/' ${healing}`,
    );
    await etcd1.powerCut();
    await etcd1.boot();
    await etcd1.run('systemctl', 'is-system-running', '--wait');
    await becomes(etcd1, 'multi-user.target', 'active');
    const status = await shows(
      etcd1,
      /refusing to start etcd: .*\n.*etcd-agent: .*different cluster ID.*\n.*next: /,
    );
    expect(status.split('\n').length).toBeLessThan(25);
    expect(status.length).toBeLessThan(3_000);
    expect(await hasPermit(etcd1)).toBe(false);

    await sh(etcd1, 'systemctl stop etcd-agent; echo "logLevl: info" >>/etc/etcd-agent/agent.yaml');
    await etcd1.powerCut();
    await etcd1.boot();
    await skipGracePeriod(etcd1);
    await shows(etcd1, /refusing to start etcd: .*\n.*next: systemctl start etcd-agent/);
    await expectRefused(etcd1);

    await sh(etcd1, `cp /root/healing.json ${healing}; sed -i /logLevl/d /etc/etcd-agent/agent.yaml`);
    await etcd1.must('systemctl', 'restart', 'etcd-agent');
    await expectIntact();
  });

  test('after a crash loop, a requested start succeeds without waiting for the backoff', async () => {
    const dropIn = `${units}/etcd.service.d/zzz-broken.conf`;
    etcd2.write(dropIn, '[Service]\nExecStart=\nExecStart=/bin/false\n');
    await sh(etcd2, 'systemctl daemon-reload; systemctl kill -s KILL etcd');
    // This backoff is longer than the time for which a start waits for the agent.
    await until('the backoff is 32 s', 180_000, async () => {
      const text = await property(etcd2, 'etcd-agent', 'StatusText');
      return /attempt \d+ in (2[5-9]|[3-9]\d)/.test(text) ? { value: text } : { notYet: text };
    });
    await sh(
      etcd2,
      `rm ${dropIn}; systemctl daemon-reload; systemctl reset-failed etcd; systemctl restart etcd`,
    );
    await expectIntact();
  });

  test('after the agent is uninstalled, etcd waits for a late mount and retries until its address exists', async () => {
    await sh(etcd2, `dpkg -r etcd-agent; systemctl stop etcd; mv ${dataDir} /srv/volume; mkdir ${dataDir}`);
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
    await until('etcd has exceeded the usual start limit', 90_000, async () => {
      const restarts = await property(etcd2, 'etcd', 'NRestarts');
      return Number(restarts) > 3 ? { value: restarts } : { notYet: restarts };
    });
    await addAddress(etcd2.name);
    await application.waitForWrite(etcd2, performance.now(), 60_000);
    expect(await etcd2.must('journalctl', '-b', '-u', 'etcd', '-t', 'sh')).not.toContain('refusing');
    expect(await application.missingOn(etcd2)).toEqual([]);
  });
}
