/**
 * Follows docs/guides/patch-hosts.md on booted hosts with the template's timers, a webhook, Prometheus and Alertmanager.
 * The webhook has its shortest delay, so that a reboot would be reported without a drain. The tests run in order.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, expect, test } from 'vitest';
import { ansiblePlaybook } from '../support/ansible.js';
import { ManualPage } from '../support/manual/page.js';
import { needs } from '../tools/needs.js';
import { HostsWorld } from '../worlds/hosts/hosts-world.js';
import { listedOutages } from '../worlds/hosts/listed-outages.js';
import { pauseHost } from '../worlds/hosts/outage-faults.js';
import { type Alerting, startAlerting } from './lab/alerting.js';
import { findGaps } from './lab/application.js';
import { mustRun } from './lab/commands.js';
import { agentFromPackage, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { eventsSince, initialiseFrom, labTopology, waitForHealthyCluster } from './lab/operator.js';
import { checkoutDir, labNamespace, runDir } from './lab/paths.js';
import { PatroniHosts } from './lab/patroni-hosts.js';
import { setUpWithoutFailsafe } from './lab/patroni-setup.js';
import {
  addKnownHost,
  authoriseOperatorKey,
  createOperatorSshConfig,
  enableSshd,
  sshConfig,
} from './lab/ssh.js';
import { WebhookReceiver } from './lab/webhook.js';

const guide = new ManualPage('docs/guides/patch-hosts.md');
const play = join(checkoutDir, 'docs/guides/patch-hosts.yml');
const oneLiner = guide.step('etcd-agent drain && reboot').text.trim();
/** Longer than the webhook's delay. */
const offMs = 12_000;
const patiently = { timeout: 150_000, interval: 2_000 };
const hasTools = needs('prometheus') && needs('ansible');

await hostSuite(() => {}, defineTests, {
  release: 'bookworm',
  equip: () => ({ ...agentFromPackage, layers: ['patroni', 'agent'] }),
});

function defineTests(lab: Lab): void {
  if (!hasTools) return void test.skip('not run here: Prometheus or Ansible is missing');
  const [etcd0, etcd1, etcd2] = lab.hosts as [LabHost, LabHost, LabHost];
  const receiver = new WebhookReceiver();
  let world: HostsWorld;
  let alerting: Alerting;
  let stopReceiver: () => Promise<void>;
  afterAll(() => Promise.all([world?.close(), alerting?.stop(), stopReceiver?.()]));

  const messages = () => receiver.received.filter(({ event }) => event !== undefined);
  const firing = () => messages().flatMap(({ status, key }) => (status === 'firing' ? key : []));
  const pages = () =>
    (receiver.received as { commonLabels?: Record<string, string> }[]).flatMap(
      ({ commonLabels }) => commonLabels?.alertname ?? [],
    );
  const status = async () => JSON.parse((await lab.coordinator(['status', '-o', 'json'])).stdout);

  /** Runs `command` in the background, and boots the host again once the command has rebooted it. */
  async function rebootWith(host: LabHost, command: string): Promise<void> {
    await host.must('systemd-run', '--unit=patch', 'sh', '-c', command);
    await host.completeReboot(offMs);
  }

  async function expectNothingReported(sinceMs: number): Promise<void> {
    await waitForHealthyCluster(lab);
    const { outages, drain } = await status();
    expect(drain).toBeNull();
    const recent = outages.filter(({ startedAt }: { startedAt: string }) => Date.parse(startedAt) > sinceMs);
    expect(recent.filter(({ cause }: { cause: string }) => cause !== 'planned')).toEqual([]);
    expect(recent.filter(({ scope }: { scope: string }) => scope === 'cluster')).toEqual([]);
    expect([alerting.isRunning, receiver.received]).toEqual([true, []]);
  }

  test('a monitored cluster runs', async () => {
    stopReceiver = await receiver.start();
    await initialiseFrom(lab, `${await labTopology(lab)}webhook: ${JSON.stringify(receiver.settings)}\n`);
    world = await HostsWorld.start(lab, 100);
    alerting = await startAlerting(lab, receiver);
    await expect.poll(() => alerting.query('sum(up)'), patiently).toContain('=> 6 ');
    await createOperatorSshConfig({});
    for (const host of lab.hosts) {
      await enableSshd(host);
      await authoriseOperatorKey(host, 'root');
      await addKnownHost(host);
    }
  });

  test.each([1, 2, 3, 4, 5])(
    'all hosts run the one-liner at once, and reboot in turn (round %i)',
    async () => {
      const startedMs = Date.now();
      await world.round(() => Promise.all(lab.hosts.map((host) => rebootWith(host, oneLiner))));
      const writes = lab.hosts.flatMap((host) => world.application.writeTimes(host));
      const pauses = findGaps(writes, startedMs, Date.now(), 0).map(
        ({ fromMs, untilMs }) => untilMs - fromMs,
      );
      process.stderr.write(`the longest pause of writes was ${Math.max(...pauses)} ms\n`);
      await expectNothingReported(startedMs);
      const drains = eventsSince(lab, startedMs)
        .filter(({ rule }) => rule === 'drain')
        .sort((a, b) => a.at.localeCompare(b.at));
      expect(drains.map(({ kind }) => kind)).toEqual(lab.hosts.flatMap(() => ['operator', 'done']));
    },
  );

  test("the guide's script for cron ends the drain if the reboot is refused, and otherwise reboots if that is required", async () => {
    const cron = 'env -i PATH=/root/refusing:/usr/bin:/bin /root/reboot.sh';
    etcd0.write('/root/reboot.sh', guide.step('reboot-required').text);
    await etcd0.sh(`chmod +x /root/reboot.sh; ${cron}; touch /run/reboot-required`);
    etcd0.write('/root/refusing/systemctl', '#!/bin/sh\ntest "$1" != reboot && exec /bin/systemctl "$@"\n');
    await etcd0.must('chmod', '+x', '/root/refusing/systemctl');
    expect(await etcd0.run('sh', '-c', cron)).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('has ended'),
    });
    const startedMs = Date.now();
    await rebootWith(etcd0, `rm -r /root/refusing; ${cron}`);
    await expectNothingReported(startedMs);
  });

  test('the steps of a soft reboot end the drain', async () => {
    await etcd0.sh(`etcd-agent drain; systemctl stop etcd-agent etcd
      systemd-tmpfiles --remove --boot --prefix=/run/etcd-agent; systemctl start etcd-agent etcd || :`);
    await expect.poll(async () => (await status()).drain, patiently).toBeNull();
    await waitForHealthyCluster(lab);
  });

  test("the package's setting for needrestart excludes etcd, but not the agent", async () => {
    const script =
      'do "/etc/needrestart/conf.d/etcd-agent.conf"; for $re (keys %{$nrconf{override_rc}}) { print grep /$re/, @ARGV }';
    expect(await etcd0.must('perl', '-e', script, 'etcd.service', 'etcd-agent.service')).toBe('etcd.service');
  });

  test('the Ansible play reboots every host', async () => {
    const startedMs = Date.now();
    expect(guide.step('hosts: etcd').text).toBe(readFileSync(play, 'utf8').replace(/^#.*\n/, ''));
    const inventory = { etcd: { hosts: Object.fromEntries(lab.hosts.map(({ address }) => [address, {}])) } };
    const file = join(runDir, 'inventory.json');
    await mustRun('tee', [file], { input: JSON.stringify(inventory) });
    const settings = ['LC_ALL=C.UTF-8', `ANSIBLE_HOME=${runDir}/ansible`, `ANSIBLE_SSH_ARGS=-F ${sshConfig}`];
    const words = [
      'netns',
      'exec',
      labNamespace,
      'env',
      ...settings,
      ansiblePlaybook,
      '-u',
      'root',
      '-i',
      file,
      play,
    ];
    await world.round(() =>
      Promise.all([
        mustRun('ip', words, { timeoutMs: 300_000 }),
        ...lab.hosts.map((host) => host.completeReboot()),
      ]),
    );
    await expectNothingReported(startedMs);
    // Some alerts fire only after minutes, so none may even be pending about a host that was down.
    expect(
      await alerting.query(
        'count_over_time(ALERTS{alertname=~"Etcd(MemberDown|NoQuorum|Cluster.*|Frequent.*)"}[1h])',
      ),
    ).toBe('');
  });

  test.each([
    ['mask', 'etcd', 'systemctl unmask etcd'],
    ['disable', 'etcd', 'systemctl enable etcd.service'],
    ['disable', 'etcd-agent', 'systemctl enable etcd-agent.service'],
  ])(
    'after systemctl %s %s, the host may go only once the advice is followed',
    async (verb, unit, advice) => {
      await etcd0.must('systemctl', verb, unit);
      const { code, stderr } = await etcd0.run('etcd-agent', 'drain', '--wait', '0');
      expect({ code, stderr }).toEqual({ code: 6, stderr: expect.stringContaining(`next: ${advice}\n`) });
      await etcd0.sh(`${advice} && etcd-agent drain && etcd-agent drain --end`);
    },
  );

  test('a stopped etcd stays stopped during a drain, and starts when the drain ends', async () => {
    const startedMs = Date.now();
    await etcd0.must('etcd-agent', 'drain', '--for', '2h');
    await etcd0.must('systemctl', 'stop', 'etcd');
    await etcd0.must('systemctl', 'restart', 'etcd-agent');
    // The template starts a stopped etcd after a minute.
    await sleep(75_000);
    expect((await etcd0.run('systemctl', 'is-active', 'etcd')).stdout).toBe('inactive\n');
    expect(await alerting.query('count(etcd_agent_drain_end_timestamp_seconds{peer="etcd0"})')).toContain(
      '=> 3 ',
    );
    const { code, stdout } = await lab.coordinator(['status']);
    expect(await etcd0.must('etcd-agent', 'status')).toMatch(
      /its absence is planned.*etcd0 is drained until/s,
    );
    expect({ code, stdout }).toEqual({ code: 3, stdout: expect.stringContaining('is drained until') });
    await etcd0.must('etcd-agent', 'drain', '--end');
    await expectNothingReported(startedMs);
  });

  test('a power cut of one host is reported while another is drained', async () => {
    await etcd0.must('etcd-agent', 'drain');
    await etcd1.powerCut();
    await expect.poll(firing, patiently).toEqual(['etcd-cluster/nodeUnreachable/etcd1']);
    await expect
      .poll(() => alerting.query('ALERTS{alertname="EtcdMemberDown"}'), patiently)
      .toContain('node="etcd1"');
    expect((await etcd0.run('etcd-agent', 'drain', '--wait', '0')).code).toBe(6);
    await etcd0.must('etcd-agent', 'drain', '--end');
    await etcd1.boot();
    await expect.poll(() => receiver.openAlerts, patiently).toEqual([]);
    await waitForHealthyCluster(lab);
  });

  test('a drained host that stays off past its time is reported', async () => {
    const startedMs = Date.now();
    await etcd2.must('etcd-agent', 'drain', '--for', '30s');
    await etcd2.shutDown();
    await expect.poll(() => receiver.openAlerts, patiently).toEqual(['etcd-cluster/nodeUnreachable/etcd2']);
    expect(Date.now() - startedMs).toBeGreaterThan(30_000);
    await expect
      .poll(() => alerting.query('ALERTS{alertname="EtcdMemberDown"}'), patiently)
      .toContain('node="etcd2"');
    await etcd2.boot();
    await waitForHealthyCluster(lab);
    await expect
      .poll(() => listedOutages(lab, startedMs), patiently)
      .toMatchObject([
        { members: ['etcd2'], cause: 'reboot', text: expect.stringContaining('after a clean shutdown') },
      ]);
  });

  test('after two hosts were frozen for 40 s, one message and one page name the outage', async () => {
    await Promise.all([etcd1, etcd2].map((host) => pauseHost(host, 40_000)));
    await expect.poll(pages, patiently).toContain('EtcdClusterOutage');
    const outages = messages().filter(({ event }) => event === 'clusterOutage');
    expect(outages).toMatchObject([
      {
        summary: expect.stringMatching(/^the cluster did not serve for \d+ to \d+ s at about .* UTC$/),
        detail: expect.stringContaining('paused or starved of CPU time: etcd1, etcd2'),
      },
    ]);
  });

  test("the guide's script switches Patroni's primary over before it reboots that host", async () => {
    const database = new PatroniHosts('db1', etcd0, etcd1, etcd1);
    await setUpWithoutFailsafe(lab, database);
    await database.waitForLog(etcd1, /started streaming WAL/);
    for (const host of [etcd0, etcd1]) {
      const said = await host.sh('etcd-agent drain && etcd-agent drain --end');
      expect(said.includes('The primary of Patroni cluster /service/db1/ runs here')).toBe(host === etcd0);
    }
    etcd0.write('/root/patch.sh', guide.step('patronictl switchover').text);
    await rebootWith(etcd0, 'chmod +x /root/patch.sh && /root/patch.sh');
    await database.waitForLog(etcd1, /received switchover request|Cleaning up failover key/);
    expect(await database.shell('patronictl list -f tsv | cut -f 2,4')).toContain('etcd1\tLeader');
  });
}
