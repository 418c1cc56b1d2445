/** Runs Patroni and other units that depend on etcd while packaged agents defragment, restart and restore it. */
import { copyFileSync, cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { fastHealing } from '../worlds/hosts/hosts-world.js';
import { until } from './lab/commands.js';
import { expectDependents, labUnits, startDependents } from './lab/dependents.js';
import { fromPackage, type Host } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import {
  check,
  enrol,
  eventsSince,
  initialise,
  openEtcdctl,
  waitForAgentPort,
  waitForHealthyCluster,
} from './lab/operator.js';
import { checkout, runDir } from './lab/paths.js';
import { sql, startPatroni } from './lab/patroni.js';
import { asExpected, kill, mainPid, property, waitForNewPid } from './lab/services.js';

await hostSuite(() => {}, defineTests, {
  equip: (name) => (name === 'etcd0' ? { ...fromPackage, layers: ['patroni', 'agent'] } : fromPackage),
});

function defineTests(lab: Lab): void {
  const etcd0 = lab.host('etcd0');
  const etcd1 = lab.host('etcd1');
  const etcd2 = lab.host('etcd2');
  const onAll = <T>(act: (host: Host) => Promise<T>) => Promise.all(lab.hosts.map(act));
  const invocations = (unit: string) => onAll((host) => property(host, unit, 'InvocationID'));
  const stateOf = (host: Host, unit: string) => property(host, unit, 'ActiveState');
  const becomes = (host: Host, unit: string, state: string) =>
    until(`${unit} on ${host.name} is ${state}`, 90_000, async () =>
      asExpected(await stateOf(host, unit), state),
    );
  const primary = async () => [
    await property(etcd0, 'db', 'InvocationID'),
    (await sql(etcd0, 'select pg_postmaster_start_time(), left(pg_walfile_name(pg_current_wal_lsn()), 8)'))
      .stdout,
  ];
  let firstPrimary: string[];

  async function coordinator(code: number, ...args: string[]) {
    const output = await lab.coordinator(args, { timeoutMs: 400_000 });
    expect(output.code, output.stderr).toBe(code);
    return output;
  }

  async function addUnit(host: Host, name: string, dependency: string, service = ''): Promise<void> {
    const text = `[Unit]\n${dependency}\nAfter=etcd.service\n[Service]\n${service}\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n`;
    host.write(`/etc/systemd/system/${name}`, text);
    await host.must('systemctl', 'daemon-reload');
  }

  afterEach(async ({ task }) => {
    if (task.result?.state !== 'fail') return;
    for (const host of lab.hosts.filter(({ isRunning }) => isRunning))
      process.stderr.write(`${await host.must('journalctl', '-n', '40', '-t', 'systemd', '-t', 'sh')}\n`);
  });

  test('check and plans name the direct and indirect dependents, and suggest Wants=', async () => {
    const version = /\d+\.\d+\.\d+/.exec(await etcd0.must('etcd', '--version'))![0];
    for (const host of lab.hosts)
      for (const tool of ['etcdctl', 'etcdutl']) {
        const path = join(checkout, '.cache', 'etcd', version, tool);
        if (existsSync(path)) copyFileSync(path, host.path(`/usr/bin/${tool}`));
      }
    await onAll((host) => host.must('systemctl', 'enable', '--now', 'etcd-agent'));
    await initialise(lab, { ...fastHealing, minReclaimableBytes: '16MiB', minReclaimablePercent: '20' });
    for (const host of lab.hosts) {
      await waitForAgentPort(host);
      await enrol(lab, host);
    }
    await coordinator(0, 'bootstrap', '--yes');
    const out = join(runDir, 'patroni');
    const { stdout } = await coordinator(0, 'certs', 'client', 'patroni', '--for', 'patroni', '--out', out);
    cpSync(out, etcd0.path('/etc/patroni/etcd'), { recursive: true });
    await startPatroni(etcd0, stdout, 60, { requiresEtcd: true });
    firstPrimary = await primary();
    expect(firstPrimary[1]).toMatch(/\|00000001$/m);

    const { code, findings } = await check(lab);
    const next = expect.stringContaining('Wants=etcd.service');
    expect(code).toBe(0);
    expect(findings.filter((each) => each.check === 'dependents' && each.node === 'etcd0')).toMatchObject([
      {
        result: 'warn',
        next,
        message: 'every restart of etcd also restarts lab-bound.service, lab-indirect.service',
      },
      { result: 'warn', next, message: expect.stringContaining('db.service, lab-requires.service') },
    ]);
    // Without a terminal, each command prints its plan and exits at the prompt.
    for (const command of [['restart'], ['member', 'replace', 'etcd0'], ['quota', 'set', '3GiB']])
      expect((await coordinator(2, ...command)).stderr).toMatch(/lab-bound.*db\.service.*Wants=/s);
  });

  test('the plan of a removal says that the units stay stopped, and a host whose agent would not start is not rebooted', async () => {
    expect((await coordinator(2, 'member', 'remove', 'etcd0')).stderr).toContain(
      'removing the member stops db.service',
    );
    await etcd1.must('sh', '-c', 'echo "logLevl: info" >>/etc/etcd-agent/agent.yaml');
    expect((await coordinator(6, 'restart', '--reboot')).stderr).toContain('cannot reboot etcd1');
    await etcd1.must('sed', '-i', '/logLevl/d', '/etc/etcd-agent/agent.yaml');
  });

  test('automatic defragmentation stops no dependent unit, and Patroni does not fail over', async () => {
    await etcd0.must('systemctl', 'stop', 'lab-bound');
    const units = () => Promise.all(labUnits.map(invocations));
    const before = await units();
    const sinceMs = Date.now();
    const etcdctl = await openEtcdctl(lab);
    for (let at = 0; at < 44; at += 1) await etcdctl(['put', `/big/${at % 20}`], 'x'.repeat(1_000_000));
    const { header } = JSON.parse(await etcdctl(['put', '/last', 'x', '-w', 'json']));
    await etcdctl(['compact', '--physical', String(header.revision)]);
    await until('every member is defragmented', 300_000, async () => {
      expect(await sql(etcd0, 'insert into t default values')).toMatchObject({ code: 0 });
      await etcdctl(['put', '/last', 'x']).catch(() => {});
      const done = (await eventsSince(lab, sinceMs)).filter(({ evidence }) => evidence?.method !== undefined);
      const methods = done.map(({ node, evidence }) => `${node} ${evidence!.method}`).sort();
      return asExpected(methods.join(), 'etcd0 offline,etcd1 online,etcd2 online');
    });
    expect(JSON.stringify(await eventsSince(lab, sinceMs))).toContain(
      'BindsTo= would stop lab-bound.service',
    );
    expect(await units()).toEqual(before);
    expect(await primary()).toEqual(firstPrimary);
    await etcdctl(['del', '--prefix', '/big/']);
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

  test('a rolling restart starts the bound units again before the next host, and leaves a stopped unit stopped', async () => {
    const slow = 'slow\\x2dstop.service';
    await addUnit(etcd1, slow, 'BindsTo=etcd.service', 'ExecStop=/bin/sleep 12');
    await addUnit(etcd1, 'idle.service', 'BindsTo=etcd.service');
    await etcd1.must('systemctl', 'enable', 'idle');
    await etcd1.must('systemctl', 'start', slow);
    const required = await invocations('lab-requires');
    await coordinator(0, 'restart', '--yes');
    const outages = await onAll(async (host) => ({
      from: Number(await property(host, 'etcd', 'ActiveExitTimestampMonotonic')),
      to: Number(await property(host, 'lab-indirect', 'ActiveEnterTimestampMonotonic')),
    }));
    const times = outages.sort((a, b) => a.from - b.from).flatMap(({ from, to }) => [from, to]);
    expect(times).toEqual(times.toSorted((a, b) => a - b));
    expect([await stateOf(etcd1, slow), await stateOf(etcd1, 'idle')]).toEqual(['active', 'inactive']);
    expect(await invocations('lab-requires')).toEqual(required);
    expect(await primary()).toEqual(firstPrimary);
    await etcd1.must('systemctl', 'stop', slow);
  });

  test('if a unit does not start again, the rolling restart stops at that host, also when it is repeated', async () => {
    await onAll(async (host) => {
      await addUnit(host, 'app.service', 'BindsTo=etcd.service', 'ExecStartPre=/bin/test ! -e /broken');
      await host.must('sh', '-ec', 'systemctl start app; touch /broken');
    });
    const { stderr } = await coordinator(3, 'restart', '--yes');
    const node = /app\.service on (\w+) stopped with etcd and did not start again/.exec(stderr)![1];
    await coordinator(3, 'restart', '--yes');
    expect((await coordinator(0, 'explain', node!)).stdout).toContain('app.service stopped with etcd');
    const status = await lab.coordinator(['status']);
    expect(status.stdout + status.stderr).toContain('did not start again');
    expect(await onAll((host) => stateOf(host, 'app'))).toEqual(
      lab.hosts.map(({ name }) => (name === node ? 'failed' : 'active')),
    );
    await onAll((host) => host.must('rm', '/broken'));
    const fix = /then on \w+: (.*)/.exec(stderr)![1]!;
    await lab.hosts.find(({ name }) => name === node)!.must('sh', '-ec', fix);
    await coordinator(0, .../ (restart etcd\d etcd\d --yes)/.exec(stderr)![1]!.split(' '));
    expect(await onAll((host) => stateOf(host, 'app'))).toEqual(['active', 'active', 'active']);
  });

  test('after etcd crashes with lost data, the units start again once the member is repaired', async () => {
    await startDependents(etcd2);
    const before = await waitForHealthyCluster(lab);
    await etcd2.must(
      'sh',
      '-c',
      `rm -r /var/lib/etcd/default.etcd; kill -KILL ${await mainPid(etcd2, 'etcd')}`,
    );
    expect((await waitForHealthyCluster(lab)).etcd2).not.toBe(before.etcd2);
    for (const unit of labUnits) await becomes(etcd2, unit, 'active');
  });

  test('bound units stay stopped until a restore is verified, and start although their agent was killed meanwhile', async () => {
    const snapshot = join(runDir, 'snapshot.db');
    await coordinator(0, 'snapshot', 'save', snapshot);
    const dropIn = '/etc/systemd/system/etcd.service.d/zzz-slow.conf';
    etcd2.write(dropIn, "[Service]\nExecStartPre=/bin/sh -c 'until test -e /go; do sleep 0.2; done'\n");
    await etcd2.must('systemctl', 'daemon-reload');
    const pid = await mainPid(etcd1, 'etcd');
    const { cluster } = JSON.parse((await lab.coordinator(['status', '-o', 'json'])).stdout);
    const confirm = ['--yes', '--confirm', cluster.name ?? cluster];
    const failed = await lab.coordinator(['restore', snapshot, '--timeout', '10s', ...confirm], {
      timeoutMs: 300_000,
    });
    expect(failed.stderr).toMatch(/lab-bound\.service.*restore --resume/s);
    await waitForNewPid(etcd1, 'etcd', pid);
    await becomes(etcd1, 'etcd', 'active');
    const agent = await mainPid(etcd1, 'etcd-agent');
    await kill(etcd1, 'etcd-agent');
    await waitForNewPid(etcd1, 'etcd-agent', agent);
    await waitForAgentPort(etcd1);
    expect(await onAll((host) => stateOf(host, 'lab-bound'))).toEqual(['inactive', 'inactive', 'inactive']);
    await etcd2.must('touch', '/go');
    await coordinator(0, 'restore', '--resume');
    await becomes(etcd1, 'app', 'active');
    await onAll(expectDependents);
    expect(await stateOf(etcd1, 'idle')).toBe('inactive');
  });
}
