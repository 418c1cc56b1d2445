import { expect, test } from 'vitest';
import { pollUntil } from './lab/commands.js';
import type { LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { AdoptionFixture } from './layouts/adoption.js';
import { inspectAndInit, installAgents, withoutAgent } from './layouts/agents.js';
import { debianLayout } from './layouts/debian.js';
import { endpointsHealthy, etcdctl, mustEtcdctl } from './layouts/layout.js';
import * as scenario from './layouts/scenario.js';

await hostSuite(withoutAgent, refuseBadInput);

function refuseBadInput(lab: Lab): void {
  const [, second, third] = lab.hosts as [LabHost, LabHost, LabHost];
  const adoption = new AdoptionFixture(lab);
  const isHealthy = () => endpointsHealthy(lab, adoption.cluster.admin);

  /** Checks that `inspect` reports the finding, and that `take` refuses even a node that does not have the fault. */
  async function expectRefusal(finding: string, exitCode = 6): Promise<void> {
    const before = await adoption.footprint();
    const { stdout } = await adoption.operator.run(adoption.adopt('inspect', '-o', 'json'));
    const found = (JSON.parse(stdout) as { findings: { id: string; message: string }[] }).findings;
    // etcd's start time is derived from the uptime, so it varies between commands.
    const message = found.find(({ id }) => id === finding)?.message.replace(/ started at .*/, '');
    expect(message, stdout).toBeDefined();
    const { stderr } = await adoption.expect(exitCode, ...adoption.adopt('take', 'etcd0', '--yes'));
    expect(stderr).toContain(exitCode === 6 ? message : 'coordinator install');
    expect(await adoption.footprint()).toEqual(before);
  }

  /** Starts a new single-member cluster as the unit `other`. */
  function startOtherCluster(host: LabHost, clientUrl: string, peerUrl: string): Promise<string> {
    return host.must(
      ...[
        'systemd-run',
        '--unit=other',
        '--collect',
        '--service-type=notify',
        'etcd',
        '--data-dir=/var/lib/other',
      ],
      ...[`--listen-client-urls=${clientUrl}`, `--advertise-client-urls=${clientUrl}`],
      ...[`--listen-peer-urls=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`],
      `--initial-cluster=default=${peerUrl}`,
    );
  }

  scenario.startsCluster(adoption, debianLayout);

  test('the adopt take command is refused while a host has no agent', async () => {
    await inspectAndInit(lab, adoption.cluster.admin);
    await installAgents(lab, 'etcd0', 'etcd1');
    await expectRefusal('hostNotInspected', 5);
    await installAgents(lab, 'etcd2');
  });

  test('the adopt take command is refused if a host runs two etcd processes', async () => {
    await startOtherCluster(second, 'http://127.0.0.1:2383', 'http://127.0.0.1:2382');
    await expectRefusal('severalEtcds');
    await second.must('systemctl', 'stop', 'other');
  });

  test('the adopt take command is refused while the cluster has a learner', async () => {
    const { admin } = adoption.cluster;
    // etcd accepts a new member only after all members have been connected for five seconds.
    const id = await pollUntil('etcd adds the learner', 60_000, async () => {
      const { stdout, stderr } = await etcdctl(
        admin,
        'member',
        'add',
        'x',
        '--learner',
        `--peer-urls=http://${third.address}:2390`,
      );
      const value = /Member +(\w+) added/.exec(stdout)?.[1];
      return value === undefined ? { notYet: stderr } : { value };
    });
    await expectRefusal('learner');
    await mustEtcdctl(admin, 'member', 'remove', id);
  });

  test('the adopt take command is refused if a member is unhealthy, or if another cluster answers at its URLs', async () => {
    await third.must('systemctl', 'stop', 'etcd');
    await expectRefusal('memberUnhealthy');
    // The writer must not write to the other cluster.
    const { application } = adoption.cluster;
    adoption.writer.reconfigure({ endpoints: application.endpoints.slice(0, 2) });
    await adoption.writer.verify();
    await startOtherCluster(third, `http://${third.address}:2379`, `http://${third.address}:2380`);
    await expectRefusal('hostInOtherCluster');
    await third.must('sh', '-ec', 'systemctl stop other; systemctl start etcd');
    await isHealthy();
    adoption.writer.reconfigure(application);
  });

  test('the adopt take command is refused if a configuration file changed after etcd started', async () => {
    for (const host of lab.hosts)
      await host.must('sh', '-c', 'echo ETCD_MAX_TXN_OPS=256 >> /etc/default/etcd');
    await expectRefusal('fileChanged');
    expect(await adoption.members()).toEqual(adoption.original);
  });
}
