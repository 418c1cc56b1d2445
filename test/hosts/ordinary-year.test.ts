/**
 * Performs a year's routine tasks in order on packaged agents, with the template's healing timers, while an application
 * writes. No command is repeated. Removed hosts stay on, and all hosts are observed after the last task.
 */

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { memberIdFromUint64 } from '@etcd-agent/etcd';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { etcdArchive } from '../support/etcd-archive.js';
import { sleep } from '../support/wait.js';
import { needs } from '../tools/needs.js';
import { reboot, wipeDataDir } from '../worlds/hosts/faults.js';
import { dataDir, HostsWorld, type RoundExpectations } from '../worlds/hosts/hosts-world.js';
import { listedOutages, unseenOutages } from '../worlds/hosts/listed-outages.js';
import { pollUntilMatches, waitMsMax } from './lab/commands.js';
import { walDir } from './lab/data-dir.js';
import { dependentUnitNames } from './lab/dependents.js';
import { installEtcdctl } from './lab/etcd-packages.js';
import { distributionOnly, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import { journalSince, repeatedLines } from './lab/journal.js';
import type { Lab } from './lab/lab.js';
import { eventsSince, labTopology } from './lab/operator.js';
import { agentPackage } from './lab/packages.js';
import { agentTlsOptions, fiveHostNames, runDir } from './lab/paths.js';
import { expectStartFails, unitProperty, waitForUnitStatus } from './lab/services.js';
import { allowRootLogin, sshConfig } from './lab/ssh.js';
import { WebhookReceiver } from './lab/webhook.js';

/**
 * The time that an operator takes for each step of a manual repair. systemd restarts a removed member, and that start is
 * still pending at the faster operator's last step, but has failed before the slower one's.
 */
const typingMs = [5_000, 2_500];
/** etcd refuses a membership change until the members have been connected for this long. */
const connectedMs = 5_000;
/** Shortens the wait for a dead host's alert, but leaves a removed host time to retire before it reports a lost quorum. */
const webhookDelay = '30s';
const quietMs = 6 * 60_000;

if (needs('etcd 3.5.37'))
  await hostSuite(installEtcdctl, defineTests, { names: fiveHostNames, equip: () => distributionOnly });

function defineTests(lab: Lab): void {
  const [etcd0, etcd1, etcd2, etcd3, etcd4] = lab.hosts as [LabHost, LabHost, LabHost, LabHost, LabHost];
  const receiver = new WebhookReceiver();
  let topology: string;
  let world: HostsWorld;
  let wipedHost: LabHost;

  beforeAll(() => receiver.start());
  beforeAll(async () => {
    await allowRootLogin(lab.hosts);
    await lab.onAll((host) => host.must('systemctl', 'enable', 'ssh'));
    const webhook = { ...receiver.settings, delay: webhookDelay };
    topology = `${await labTopology(lab)}webhook: ${JSON.stringify(webhook)}\n`;
  });
  afterAll(() => world?.close());

  async function converge(hosts: readonly LabHost[], ...options: string[]): Promise<void> {
    const file = join(runDir, 'cluster.yaml');
    const nodes = hosts.map(({ name, address }) => ({ name, address }));
    writeFileSync(file, topology.replace(/^nodes:\n( .*\n)+/m, `nodes: ${JSON.stringify(nodes)}\n`));
    const install = ['--package', (await agentPackage()).deb, '--ssh-config', sshConfig];
    const args = ['apply', '-f', file, '--yes', ...install, ...options];
    const { code, stdout, stderr } = await lab.coordinator(args);
    expect(code, stderr + stdout).toBe(0);
  }

  async function changeNodes(hosts: readonly LabHost[]): Promise<void> {
    const removed = world.hosts.filter((host) => !hosts.includes(host));
    for (const host of removed.filter(({ isRunning }) => isRunning))
      await host.must('systemctl', 'stop', ...dependentUnitNames);
    await converge(hosts, ...removed.flatMap(({ name }) => ['--remove', name]));
    world.hosts = hosts;
  }

  /** Afterward, every member has every acknowledged write, `status` exits 0, and no removed host runs etcd. */
  async function task(act: () => Promise<unknown>, expectations?: RoundExpectations): Promise<void> {
    await world.round(act, expectations);
    await lab.expect(0, 'status');
    for (const host of lab.hosts.filter((each) => each.isRunning && !world.hosts.includes(each)))
      expect(await unitProperty(host, 'etcd', 'MainPID'), `the PID of etcd on ${host.name}`).toBe('0');
  }

  const openAlerts = () => expect.poll(() => receiver.openAlerts, { timeout: waitMsMax });

  test('one command installs the agents and creates a cluster of three', async () => {
    await converge([etcd0, etcd1, etcd2]);
    world = new HostsWorld(lab, [etcd0, etcd1, etcd2]);
    await task(() => lab.expect(0, 'webhook', 'test'));
    // A reboot that interrupts the cluster's very first snapshot degrades it until the next attempt.
    const status = async () => (await lab.coordinator(['status'])).stdout;
    await expect.poll(status, { timeout: waitMsMax, interval: 2_000 }).toMatch(/the newest is \S+ old/);
  });

  test("the leader's host reboots and keeps its member", () =>
    task(async () => reboot(await world.leader())));

  test('a follower that is wiped three times rejoins each time without a cool-down', async () => {
    wipedHost = await world.follower();
    const sinceMs = Date.now();
    for (let wipes = 0; wipes < 3; wipes += 1)
      await task(() => wipeDataDir(wipedHost, 'killed'), { replaced: [wipedHost] });
    const waits = eventsSince(lab, sinceMs).filter(({ kind }) => kind === 'waiting');
    expect(waits.filter(({ message }) => message.includes('notFlapping'))).toEqual([]);
    const repairs = () => receiver.received.filter(({ event }) => event === 'repaired').map(({ key }) => key);
    await expect.poll(() => new Set(repairs()).size, { timeout: waitMsMax }).toBe(3);
  });

  test('member replace succeeds twice on the node that has reached its daily repair limit', async () => {
    for (let replacements = 0; replacements < 2; replacements += 1)
      await task(() => lab.expect(0, 'member', 'replace', wipedHost.name, '--yes'), {
        replaced: [wipedHost],
      });
  });

  test.each(typingMs)(
    'a manual remove, wipe, add and restart ends in the member that the operator added (%i ms per step)',
    (stepMs) => task(() => repairManually(world, etcd2, stepMs), { replaced: [etcd2] }),
  );

  test.each(typingMs)('the manual repair also works while healing is paused (%i ms per step)', (stepMs) =>
    task(
      async () => {
        await lab.expect(0, 'heal', 'pause', '--for', '1h', '--reason', 'manual repair');
        await repairManually(world, etcd2, stepMs);
        await lab.expect(0, 'heal', 'resume');
      },
      { replaced: [etcd2] },
    ),
  );

  test('the cluster grows to five nodes', () =>
    task(() => changeNodes(lab.hosts), { replaced: [etcd3, etcd4] }));

  test('the cluster shrinks to three nodes, and the removed hosts retire', () =>
    task(async () => {
      await changeNodes([etcd0, etcd1, etcd2]);
      await waitUntilRetired(etcd3);
      await waitUntilRetired(etcd4);
    }));

  test('etcd is upgraded on the remaining nodes', async () => {
    const install = { from: 'file', ...etcdArchive(runDir, '3.5.37') };
    topology = topology.replace(/^etcd:\n/m, `etcd:\n  install: ${JSON.stringify(install)}\n`);
    // An upgrade from 3.4 needs this, and the topology then enables it again.
    await lab.expect(0, 'auth', 'disable', '--yes');
    await task(() => converge(world.hosts));
    await expectVersion(lab, '3.5.37');
    expect((await lab.expect(0, 'auth', 'status')).stdout).toContain('authentication is enabled');
  });

  test('restart --reboot reboots every host, and the cluster is healthy with no lost writes', () =>
    task(() =>
      Promise.all([
        lab.expect(0, 'restart', '--reboot', '--yes'),
        ...world.hosts.map((host) => host.completeReboot()),
      ]),
    ));

  test('a retired host that missed the upgrade replaces a dead host, whose alert is then resolved', async () => {
    await task(
      async () => {
        await etcd2.powerCut();
        await openAlerts().toContain('etcd-cluster/nodeUnreachable/etcd2');
        await changeNodes([etcd0, etcd1, etcd3]);
      },
      { replaced: [etcd3] },
    );
    await expectVersion(lab, '3.5.37');
    await openAlerts().toEqual([]);
  });

  test('the replaced host boots again and retires without a false alert', async () => {
    await task(async () => {
      await etcd2.boot();
      await waitUntilRetired(etcd2);
    });
    expect(receiver.received.filter(({ event }) => event === 'quorumLost')).toEqual([]);
  });

  // etcd3 is off during its removal, so that the last test observes a host that was retired by its peers.
  test('the replaced host returns as a member', () =>
    task(
      async () => {
        await etcd3.shutDown();
        await changeNodes([etcd0, etcd1, etcd2]);
        await etcd3.boot();
        await waitUntilRetired(etcd3);
      },
      { replaced: [etcd2] },
    ));

  test('a retired host does not start etcd at boot or on request, and no alert remains open', async () => {
    await task(async () => {
      await reboot(etcd4);
      await waitUntilRetired(etcd4);
      expect(await unitProperty(etcd4, 'etcd', 'ActiveState')).toBe('inactive');
      await expectStartFails(etcd4, 'has not verified', 'etcd-agent status');
      await waitForUnitStatus(etcd4, /etcd-agent: removed from the cluster.*to add it again/);
    });
    expect(await unitProperty(etcd4, 'etcd', 'ExecMainStartTimestampMonotonic')).toBe('0');
    await openAlerts().toEqual([]);
  });

  test('members and retired hosts stay quiet for six minutes: no restart, alert or repeating log line', async () => {
    const invocations = () =>
      lab.onAll((host) =>
        host.must('systemctl', 'show', '-p', 'Id,InvocationID,MainPID', 'etcd', 'etcd-agent'),
      );
    const before = await invocations();
    const notifications = receiver.received.length;
    const sinceMs = Date.now();
    await task(async () => {
      // Without this control, an unreadable journal would pass as a quiet one.
      await lab.onAll((host) => host.must('systemd-cat', '-t', 'control', 'seq', '3'));
      await sleep(quietMs);
      for (const host of lab.hosts)
        expect
          .soft(repeatedLines(await journalSince(host, sinceMs)), `the journal of ${host.name}`)
          .toEqual({ 'control[N]: N': 3 });
    });
    expect(await invocations()).toEqual(before);
    expect(receiver.received.slice(notifications).filter(({ status }) => status === 'firing')).toEqual([]);
  });

  test('the application saw every outage that status lists, and none continues', async () => {
    const outages = await listedOutages(lab, 0);
    expect(outages.map(({ cause }) => cause)).toEqual(expect.arrayContaining(['reboot', 'exit']));
    expect(outages.filter(({ endedAt }) => endedAt === null)).toEqual([]);
    expect(unseenOutages(lab, world.application, outages)).toEqual([]);
  });
}

/** Repairs a member as a runbook for plain etcd does, with the host's etcdctl and certificates. */
async function repairManually(world: HostsWorld, host: LabHost, stepMs: number): Promise<void> {
  const memberId = async () =>
    memberIdFromUint64((await world.application.request('status', host)).header.member_id);
  const type = async (command: string) => {
    await sleep(stepMs);
    return host.sh(command);
  };
  // The runbook's faulty member is down, so only the other members respond to etcdctl.
  const endpoints = world.hosts
    .filter((each) => each !== host)
    .map(({ address }) => `https://${address}:2379`);
  const tls = agentTlsOptions.join(' ');
  const etcdctl = `etcdctl ${tls} --endpoints=${endpoints.join()}`;

  await sleep(connectedMs);
  await type(`${etcdctl} member remove ${await memberId()}`);
  await type(
    "sed -i 's/^ETCD_INITIAL_CLUSTER_STATE=.*/ETCD_INITIAL_CLUSTER_STATE=existing/' /etc/etcd/etcd.conf",
  );
  await type(`rm -fr ${dataDir}/member`);
  const added = await type(`${etcdctl} member add ${host.name} --peer-urls="https://${host.address}:2380"`);
  await type('systemctl restart etcd');

  await world.application.waitForWrite(host);
  expect(await memberId()).toBe(/^Member +(\w+) added/.exec(added)?.[1]?.padStart(16, '0'));
}

/** Waits until the agent reports that its node was removed, and checks that the data is kept. */
async function waitUntilRetired(host: LabHost): Promise<void> {
  await pollUntilMatches(/retired/, () => unitProperty(host, 'etcd-agent', 'StatusText'));
  await pollUntilMatches(/^(inactive|failed)$/, () => unitProperty(host, 'etcd', 'ActiveState'));
  expect((await host.run('etcd-agent', 'status')).stdout).toContain('removed');
  expect(existsSync(host.path(walDir(dataDir)))).toBe(true);
}

async function expectVersion(lab: Lab, version: string): Promise<void> {
  const { stdout } = await lab.expect(0, 'status', '-o', 'json');
  expect(JSON.parse(stdout)).toMatchObject({ members: [{ version }, { version }, { version }] });
}
