/** Runs units that depend on etcd while packaged agents restart and restore it. The tests run in order. */

import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { expectDependents } from './lab/dependents.js';
import { installEtcdctl } from './lab/etcd-packages.js';
import { agentFromPackage, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { createCluster, runPreflightCheck, waitForAgentPort } from './lab/operator.js';
import { runDir } from './lab/paths.js';
import { killMainProcess, mainPid, unitProperty, waitForNewPid, waitForState } from './lab/services.js';

await hostSuite(installEtcdctl, defineTests, { equip: () => agentFromPackage });

function defineTests(lab: Lab): void {
  const etcd1 = lab.host('etcd1');
  const etcd2 = lab.host('etcd2');
  const slow = 'slow\\x2dstop.service';
  let required: string[];
  const invocations = (unit: string) => lab.onAll((host) => unitProperty(host, unit, 'InvocationID'));
  const stateOf = (host: LabHost, unit: string) => unitProperty(host, unit, 'ActiveState');

  async function addUnit(host: LabHost, name: string, dependency: string, service = ''): Promise<void> {
    const text = `[Unit]\n${dependency}\nAfter=etcd.service\n[Service]\n${service}\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n`;
    host.write(`/etc/systemd/system/${name}`, text);
    await host.must('systemctl', 'daemon-reload');
  }

  beforeAll(() => createCluster(lab, { continuous: 'false' }));

  test('check and plans name the direct and indirect dependents, and suggest Wants=', async () => {
    const { code, findings } = await runPreflightCheck(lab);
    const next = expect.stringContaining('Wants=etcd.service');
    expect(code).toBe(0);
    expect(findings.filter((each) => each.check === 'dependents' && each.node === 'etcd0')).toMatchObject([
      {
        result: 'warn',
        next,
        message: 'every restart of etcd also restarts lab-bound.service, lab-indirect.service',
      },
      { result: 'warn', next, message: expect.stringContaining('lab-requires.service') },
    ]);
    // Without a terminal, each command prints its plan and exits at the prompt.
    for (const command of [['restart'], ['member', 'replace', 'etcd0'], ['quota', 'set', '3GiB']])
      expect((await lab.expect(2, ...command)).stderr).toMatch(/lab-bound.*lab-requires.*Wants=/s);
  });

  test('a removal that would stop the units is refused, and a host whose agent would not start is not rebooted', async () => {
    expect((await lab.expect(6, 'member', 'remove', 'etcd0', '--yes')).stderr).toContain(
      'removing the member stops lab-',
    );
    await etcd1.must('sh', '-c', 'echo "logLevl: info" >>/etc/etcd-agent/agent.yaml');
    expect((await lab.expect(6, 'restart', '--reboot')).stderr).toContain('cannot reboot etcd1');
    await etcd1.must('sed', '-i', '/logLevl/d', '/etc/etcd-agent/agent.yaml');
  });

  test('if a unit does not start again, the rolling restart stops at that host, also when it is repeated', async () => {
    await addUnit(etcd1, slow, 'BindsTo=etcd.service', 'ExecStop=/bin/sleep 12');
    await addUnit(etcd1, 'idle.service', 'BindsTo=etcd.service');
    await etcd1.must('systemctl', 'enable', 'idle');
    await etcd1.must('systemctl', 'start', slow);
    required = await invocations('lab-requires');
    await lab.onAll(async (host) => {
      await addUnit(host, 'app.service', 'BindsTo=etcd.service', 'ExecStartPre=/bin/test ! -e /broken');
      await host.must('sh', '-ec', 'systemctl start app; touch /broken');
    });
    const { stderr } = await lab.expect(3, 'restart', '--yes');
    const node = /app\.service on (\w+) stopped with etcd and did not start again/.exec(stderr)![1];
    await lab.expect(3, 'restart', '--yes');
    expect((await lab.expect(0, 'explain', node!)).stdout).toContain('app.service stopped with etcd');
    const status = await lab.coordinator(['status']);
    expect(status.stdout + status.stderr).toContain('did not start again');
    expect(await lab.onAll((host) => stateOf(host, 'app'))).toEqual(
      lab.hosts.map(({ name }) => (name === node ? 'failed' : 'active')),
    );
    await lab.onAll((host) => host.must('rm', '/broken'));
    const fix = /then on \w+: (.*)/.exec(stderr)![1]!;
    await lab.hosts.find(({ name }) => name === node)!.must('sh', '-ec', fix);
    await lab.expect(0, .../ (restart etcd\d etcd\d --yes)/.exec(stderr)![1]!.split(' '));
    expect(await lab.onAll((host) => stateOf(host, 'app'))).toEqual(['active', 'active', 'active']);
  });

  test('that rolling restart started the bound units again before the next host, and left a stopped unit stopped', async () => {
    const outages = await lab.onAll(async (host) => ({
      from: Number(await unitProperty(host, 'etcd', 'ActiveExitTimestampMonotonic')),
      to: Number(await unitProperty(host, 'lab-indirect', 'ActiveEnterTimestampMonotonic')),
    }));
    const times = outages.sort((a, b) => a.from - b.from).flatMap(({ from, to }) => [from, to]);
    expect(times).toEqual(times.toSorted((a, b) => a - b));
    expect([await stateOf(etcd1, slow), await stateOf(etcd1, 'idle')]).toEqual(['active', 'inactive']);
    expect(await invocations('lab-requires')).toEqual(required);
    await etcd1.must('systemctl', 'stop', slow);
  });

  test('bound units stay stopped until a restore is verified, and start although their agent was killed meanwhile', async () => {
    const snapshot = join(runDir, 'snapshot.db');
    await lab.expect(0, 'snapshot', 'save', snapshot);
    const dropIn = '/etc/systemd/system/etcd.service.d/zzz-slow.conf';
    etcd2.write(dropIn, "[Service]\nExecStartPre=/bin/sh -c 'until test -e /go; do sleep 0.2; done'\n");
    await etcd2.must('systemctl', 'daemon-reload');
    const pid = await mainPid(etcd1, 'etcd');
    const confirm = ['--yes', '--confirm', 'etcd-cluster'];
    const failed = await lab.coordinator(['restore', snapshot, '--timeout', '10s', ...confirm]);
    expect(failed.stderr).toMatch(/lab-bound\.service.*restore --resume/s);
    await waitForNewPid(etcd1, 'etcd', pid);
    await waitForState(etcd1, 'etcd', 'active');
    const agent = await mainPid(etcd1, 'etcd-agent');
    await killMainProcess(etcd1, 'etcd-agent');
    await waitForNewPid(etcd1, 'etcd-agent', agent);
    await waitForAgentPort(etcd1);
    expect(await lab.onAll((host) => stateOf(host, 'lab-bound'))).toEqual([
      'inactive',
      'inactive',
      'inactive',
    ]);
    await etcd2.must('touch', '/go');
    await lab.expect(0, 'restore', '--resume');
    await waitForState(etcd1, 'app', 'active');
    await lab.onAll(expectDependents);
    expect(await stateOf(etcd1, 'idle')).toBe('inactive');
  });
}
